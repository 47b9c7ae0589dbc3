// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/**
 * What earlier releases promised to their users: a folder each in {@code tests/src/test/released},
 * whose README tells how one is made. What this build has in their place is written to {@code
 * target/released}, from where the next release's folder is filled.
 */
public final class Released {
  private static final Path ROOT = Path.of("").toAbsolutePath().getParent();
  static final Path NOW = Path.of("target", "released");

  /** Begins a line that says what a program must give: of those there may not be more. */
  static final String NEEDS = "needs ";

  private Released() {}

  /** A folder for each release. */
  public static List<Path> all() {
    try (Stream<Path> inside = Files.list(ROOT.resolve("tests/src/test/released"))) {
      List<Path> releases = inside.filter(Files::isDirectory).sorted().toList();
      assertThat(releases).isNotEmpty();
      return releases;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The releases that have {@code file}. Earlier ones lack the feature. */
  public static List<Path> with(String file) {
    return all().stream().filter(release -> Files.exists(release.resolve(file))).toList();
  }

  /**
   * Checks that {@code now} still has each line that any release has in {@code file}. An indented
   * line belongs to the last one that is not.
   */
  public static void assertKept(String file, List<String> now) {
    assertKept(file, now, line -> true);
  }

  /** As above, for the lines of {@code file} that are {@code ours}: others hold the rest. */
  public static void assertKept(String file, List<String> now, Predicate<String> ours) {
    write(file, now);
    Set<String> present = whole(now);
    for (Path release : all()) {
      Set<String> promised = whole(read(release.resolve(file)));
      promised.removeIf(ours.negate());
      // What programs need not give any more may be given still.
      assertThat(
              promised.stream()
                  .filter(line -> !line.contains(": " + NEEDS) && !present.contains(line)))
          .as("what %s had and this build has not, or not so", release.resolve(file))
          .isEmpty();
      assertThat(
              present.stream()
                  .filter(line -> line.contains(": " + NEEDS) && !promised.contains(line))
                  .filter(line -> promised.contains(line.substring(0, line.indexOf(": ")))))
          .as("what programs did not have to give by %s", release.resolve(file))
          .isEmpty();
    }
  }

  /** Checks that each file of one release has no line that is missing from its current lines. */
  static void assertKeptFrom(Path release, Map<String, List<String>> files) {
    files.forEach((file, now) -> {
      if (!Files.exists(release.resolve(file))) {
        write(file, now);
      }
    });
    files.forEach((file, now) -> {
      Set<String> lost = whole(read(release.resolve(file)));
      lost.removeAll(whole(now));
      assertThat(lost).as("lines of %s that this build lacks", release.resolve(file)).isEmpty();
    });
  }

  private static Set<String> whole(List<String> lines) {
    Set<String> whole = new HashSet<>();
    String owner = "";
    for (String line : lines) {
      if (line.startsWith("  ")) {
        whole.add(owner + ": " + line.strip());
      } else {
        owner = line;
        whole.add(line);
      }
    }
    return whole;
  }

  /** Checks that {@code now} has exactly the lines of a release's file. */
  static void assertSame(Path file, List<String> now) {
    // Every release has a file of this name, and only a new release still lacks it.
    if (!Files.exists(file)) {
      write(file.getFileName().toString(), now);
    }
    assertThat(now).as("%s", file).containsExactlyElementsOf(read(file));
  }

  public static void unpack(Path archive, Path target) throws IOException {
    try (ZipInputStream zip = new ZipInputStream(Files.newInputStream(archive))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = target.resolve(entry.getName());
        if (entry.isDirectory()) {
          Files.createDirectories(file);
        } else {
          Files.createDirectories(file.getParent());
          Files.copy(zip, file);
        }
      }
    }
  }

  private static List<String> read(Path file) {
    try {
      return Files.readAllLines(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void write(String file, List<String> lines) {
    try {
      Files.write(Files.createDirectories(NOW).resolve(file), lines);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** {@code owner}, and {@code members} below it. */
  public static List<String> section(String owner, Stream<String> members) {
    List<String> lines = new ArrayList<>(List.of(owner));
    members.sorted().distinct().forEach(member -> lines.add("  " + member));
    return lines;
  }
}
