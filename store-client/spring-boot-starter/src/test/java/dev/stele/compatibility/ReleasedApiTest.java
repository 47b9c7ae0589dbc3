// SPDX-License-Identifier: Apache-2.0
package dev.stele.compatibility;

import static dev.stele.compatibility.ApiComparison.breakingChanges;
import static dev.stele.compatibility.ApiComparison.jar;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import java.util.zip.ZipFile;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.Modifier;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * The supported Java API is compatible with that of every release. The test is in this module
 * because no other depends on all of that API.
 */
final class ReleasedApiTest {
  private static final Path RELEASED = SupportedApi.ROOT.resolve("tests/src/test/released");
  private static final Path FIRST_JAR = RELEASED.resolve("09cdc1ea/api.jar");

  private static SupportedApi api;
  private static Map<String, Path> compiled;
  private static Map<String, byte[]> supported;

  @BeforeAll
  static void readClasses() throws IOException {
    api = SupportedApi.read();
    compiled = SupportedApi.compiledClasses();
    supported = new TreeMap<>();
    for (Map.Entry<String, Path> type : compiled.entrySet()) {
      if (api.includes(type.getKey())) {
        supported.put(type.getKey(), Files.readAllBytes(type.getValue()));
      }
    }
  }

  @Test
  void noReleasedApiIsBroken() throws IOException {
    byte[] current = jar(supported);
    // The fixture of the next release.
    Files.write(Files.createDirectories(Path.of("target/released")).resolve("api.jar"), current);
    for (Path release : releases()) {
      if (Files.notExists(release.resolve("api.txt"))) {
        assertThat(breakingChanges(Files.readAllBytes(release.resolve("api.jar")), current))
            .as("incompatible changes since %s", release.getFileName())
            .isEmpty();
      }
    }
  }

  /** 1.0.0 kept every member that these releases list, so its jar stands for them. */
  @Test
  void theFirstJarHasTheTypesOfAllEarlierReleases() throws IOException {
    List<Path> lists =
        releases().stream().map(it -> it.resolve("api.txt")).filter(Files::exists).toList();
    assertThat(lists).hasSize(5);
    try (ZipFile jar = new ZipFile(FIRST_JAR.toFile())) {
      for (Path list : lists) {
        assertThat(Files.readAllLines(list))
            .filteredOn(line -> !line.startsWith(" "))
            .allMatch(
                type -> jar.getEntry("dev/stele/" + type.replace('.', '/') + ".class") != null);
      }
    }
  }

  @Test
  void aNewAbstractMethodIsReportedInEveryPartOfTheApi() throws Exception {
    List<String> interfaces =
        List.of(
            "dev.stele.client.Members",
            "dev.stele.snapshot.place.SnapshotPlace",
            "dev.stele.server.port.Leadership",
            "dev.stele.server.testing.FaultSchedule$Action",
            "dev.stele.spring.SteleElector");
    Map<String, byte[]> changed = new TreeMap<>(supported);
    for (String name : interfaces) {
      CtClass type = load(name);
      type.addMethod(new CtMethod(CtClass.voidType, "added", new CtClass[0], type));
      changed.put(name, type.toBytecode());
    }

    assertThat(breakingChanges(Files.readAllBytes(FIRST_JAR), jar(changed)))
        .containsAll(
            interfaces.stream().map(name -> name + "#added [METHOD_ADDED_TO_INTERFACE]").toList());
  }

  @Test
  void everyListedPackageAndClassExists() {
    assertThat(api.entries())
        .doesNotHaveDuplicates()
        .allMatch(
            entry -> supported.keySet().stream().anyMatch(it -> SupportedApi.covers(entry, it)));
  }

  @Test
  void publicTypesOfTheClientAndTheStarterAreListedOrInternal() throws IOException {
    Set<String> unlisted = new TreeSet<>();
    for (String name : compiled.keySet()) {
      if (name.matches("dev\\.stele\\.(client|spring)\\.[^$]+")
          && !name.contains(".internal.")
          && !api.includes(name)
          && Modifier.isPublic(load(name).getModifiers())) {
        unlisted.add(name);
      }
    }
    assertThat(unlisted).as("public types that %s does not list", SupportedApi.PAGE).isEmpty();
  }

  private static CtClass load(String name) throws IOException {
    return new ClassPool(true)
        .makeClass(new ByteArrayInputStream(Files.readAllBytes(compiled.get(name))));
  }

  private static List<Path> releases() throws IOException {
    try (Stream<Path> files = Files.list(RELEASED)) {
      return files.filter(Files::isDirectory).sorted().toList();
    }
  }
}
