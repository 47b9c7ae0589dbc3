// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * One recorded interface of release 1.2.0, such as its commands. A program that follows that
 * release's manual keeps working, except for the deliberate breaks in {@code breaks.txt}.
 *
 * @param name of the file or directory in the release's fixture
 */
public record ReleasedInterface(String name) {
  private static final String FIXTURES = "tests/src/test/released";
  private static final String BREAKS = FIXTURES + "/breaks.txt";
  private static final String RELEASE = FIXTURES + "/71effeed";

  public Path path() {
    return root().resolve(RELEASE).resolve(name);
  }

  public List<String> lines() {
    return read(path());
  }

  /** The files of a directory, in order, without the deliberate breaks. */
  public List<Path> files() throws IOException {
    try (Stream<Path> files = Files.list(path())) {
      return files.filter(file -> !isListed(file.getFileName().toString())).sorted().toList();
    }
  }

  /** Checks that each released part is among the current ones, or is a deliberate break. */
  public void assertKept(Collection<String> released, Collection<String> current) {
    if (released.isEmpty()) {
      throw new AssertionError("found nothing to compare in " + path());
    }
    Set<String> present = Set.copyOf(current);
    assertDeliberate(released.stream().filter(part -> !present.contains(part)).toList());
  }

  /** Checks that {@code breaks.txt} lists each of these incompatible changes. */
  public void assertDeliberate(Collection<String> changes) {
    List<String> unlisted =
        changes.stream().filter(it -> !isListed(it)).map(this::qualified).sorted().toList();
    if (!unlisted.isEmpty()) {
      throw new AssertionError(
          "these parts of release 1.2.0 have changed. Restore them, or list them in "
              + BREAKS
              + ":\n"
              + String.join("\n", unlisted));
    }
  }

  private boolean isListed(String part) {
    return read(root().resolve(BREAKS)).stream()
        .filter(line -> line.startsWith(qualified("")))
        .anyMatch(qualified(part)::startsWith);
  }

  private String qualified(String part) {
    return name + ": " + part;
  }

  /** Modules are at different depths. */
  private static Path root() {
    for (Path at = Path.of("").toAbsolutePath(); at != null; at = at.getParent()) {
      if (Files.exists(at.resolve(BREAKS))) {
        return at;
      }
    }
    throw new IllegalStateException("no parent of the working directory has " + BREAKS);
  }

  private static List<String> read(Path file) {
    try {
      return Files.readAllLines(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
