// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The classes, methods and threads on the architecture page's paths exist. */
final class ArchitecturePageTest {
  private static final List<Path> SOURCES =
      List.of(Path.of("src/main/java"), Path.of("core/src/main/java"));
  private static final List<String> RATIS_PACKAGES =
      List.of("org.apache.ratis.server.impl", "org.apache.ratis.server.raftlog.segmented");

  @Test
  void everyClassAndMethodExists() throws IOException {
    List<String> packages = packages();

    assertThat(quoted("[A-Z][\\w.]+"))
        .contains("IdempotentWrite.decide", "WatchFeed.committed", "Dispatcher")
        .filteredOn(name -> !exists(name, packages))
        .isEmpty();
  }

  @Test
  void detectsStaleNames() throws IOException {
    List<String> packages = packages();

    assertThat(List.of("WriteGone", "WriteRouter.gone", "StateHashes.AfterCommit"))
        .noneMatch(name -> exists(name, packages));
  }

  @Test
  void everyThreadExists() throws IOException {
    StringBuilder code = new StringBuilder();
    for (Path file : files(SOURCES.get(0))) {
      code.append(Files.readString(file));
    }

    assertThat(quoted("stele-[a-z-]+"))
        .contains("stele-api", "stele-watch")
        .filteredOn(name -> !Pattern.compile('"' + name + "-?\"").matcher(code).find())
        .isEmpty();
  }

  private static List<String> quoted(String regex) throws IOException {
    String page = Files.readString(Path.of("../docs/internals/architecture.md"));
    String paths = page.substring(page.indexOf("## Writes"), page.indexOf("## etcd's protocol"));
    return Pattern.compile("`(" + regex + ")`")
        .matcher(paths)
        .results()
        .map(match -> match.group(1))
        .distinct()
        .toList();
  }

  /** {@code name} is a class, which may be nested, or one of its methods. */
  private static boolean exists(String name, List<String> packages) {
    String[] parts = name.split("\\.(?=[a-z])", 2);
    return packages.stream()
        .flatMap(home -> load(home + "." + parts[0].replace('.', '$')))
        .anyMatch(type ->
            parts.length == 1
                || Arrays.stream(type.getDeclaredMethods())
                    .map(Method::getName)
                    .anyMatch(parts[1]::equals));
  }

  private static Stream<Class<?>> load(String name) {
    try {
      return Stream.of(Class.forName(name, false, ArchitecturePageTest.class.getClassLoader()));
    } catch (ClassNotFoundException inAnotherPackage) {
      return Stream.empty();
    }
  }

  private static List<String> packages() throws IOException {
    List<String> packages = new ArrayList<>(RATIS_PACKAGES);
    for (Path root : SOURCES) {
      files(root).stream()
          .map(file -> root.relativize(file.getParent()).toString().replaceAll("[/\\\\]", "."))
          .distinct()
          .forEach(packages::add);
    }
    return packages;
  }

  private static List<Path> files(Path root) throws IOException {
    try (Stream<Path> found = Files.walk(root)) {
      return found.filter(path -> path.toString().endsWith(".java")).toList();
    }
  }
}
