// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.testsupport.ReleasedInterface;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/**
 * The fixtures of earlier releases: a directory each in {@code tests/src/test/released}, whose
 * README explains how to add one.
 */
public final class Released {
  private static final Path ROOT = Path.of("").toAbsolutePath().getParent();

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
   * Checks that {@code now} still has each line of an interface of 1.2.0, and requires no more
   * arguments. An indented line belongs to the last one that is not indented.
   *
   * @param ours selects the lines to check; other tests check the rest
   */
  public static void assertKept(String file, List<String> now, Predicate<String> ours) {
    ReleasedInterface released = new ReleasedInterface(file);
    Set<String> present = whole(now);
    Set<String> promised = whole(released.lines());
    promised.removeIf(ours.negate());
    // A required argument may become optional.
    released.assertKept(
        promised.stream().filter(line -> !line.contains(": " + NEEDS)).toList(), present);
    released.assertDeliberate(
        present.stream()
            .filter(line -> line.contains(": " + NEEDS) && !promised.contains(line))
            .filter(line -> promised.contains(line.substring(0, line.indexOf(": "))))
            .toList());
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

  /** {@code owner}, and {@code members} below it. */
  public static List<String> section(String owner, Stream<String> members) {
    List<String> lines = new ArrayList<>(List.of(owner));
    members.sorted().distinct().forEach(member -> lines.add("  " + member));
    return lines;
  }
}
