// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import dev.stele.server.common.Marker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Where {@code node.data-dir} points. A node that looks in the wrong directory starts empty, and
 * can form a second cluster, so a server's location never depends on its working directory.
 *
 * @param directory the empty path if the key is not set
 * @param problem why a command must not open or create data there
 */
public record DataLocation(Path directory, Optional<ConfigProblem> problem) {
  static final Path UNSET = Path.of("");

  private static final String FORMER_DEFAULT = "data";

  /**
   * Resolves the key's value.
   *
   * @param file the configuration file, if the value is from a file that has a directory
   * @param working the working directory, at which releases before 2.0 started a relative path
   */
  static DataLocation of(Path given, Optional<Path> file, Path working) {
    if (given.isAbsolute()) {
      return new DataLocation(given, Optional.empty());
    }
    if (given.equals(UNSET)) {
      return new DataLocation(given, Optional.of(unset(working)));
    }
    Path former = working.resolve(given).normalize();
    if (file.isEmpty()) {
      String advice =
          "\"%s\" is relative, so the node would have no data after a start from another directory. Set node.data-dir=%s"
              .formatted(given, former);
      return new DataLocation(given, Optional.of(problem(advice)));
    }
    Path beside = working.resolve(file.get()).resolveSibling(given);
    if (!mayHaveData(former) || isSame(former, beside)) {
      // The data may be beside another link to the file, or in an earlier working directory.
      String advice =
          "\"%s\" starts at the file's directory, and means %s, which has no data. If this node has run before, write the absolute path of its data; releases before 2.0 started the path at the working directory. For a new node, write \"data-dir: %2$s\""
              .formatted(given, beside.normalize());
      return new DataLocation(
          beside, mayHaveData(beside) ? Optional.empty() : Optional.of(problem(advice)));
    }
    // Data beside the file does not settle the question, because that data may be the older copy.
    String advice =
        "\"%s\" starts at the file's directory, and means %s. Releases before 2.0 used %s, which may hold this node's data. To use that data, write \"data-dir: %3$s\"; otherwise write \"data-dir: %2$s\""
            .formatted(given, beside.normalize(), former);
    return new DataLocation(beside, Optional.of(problem(advice)));
  }

  /**
   * Checks the configuration of a program, whose relative paths have Java's usual meaning.
   *
   * @throws ConfigException if it has no data directory
   */
  public static void requireSet(StoreConfig config) {
    if (config.node().dataDir().equals(UNSET)) {
      throw new ConfigException(List.of(unset(UNSET.toAbsolutePath())));
    }
  }

  private static ConfigProblem unset(Path working) {
    Path former = working.resolve(FORMER_DEFAULT);
    return problem(
        mayHaveData(former)
            ? "must be set. Releases before 2.0 used %s by default, which may hold this node's data. To use that data, set node.data-dir=%1$s"
                .formatted(former)
            : "must be set to the directory for this node's data, such as /var/lib/stele");
  }

  private static ConfigProblem problem(String message) {
    return new ConfigProblem(List.of(Settings.NODE_DATA_DIR.name()), message);
  }

  private static boolean mayHaveData(Path directory) {
    try {
      return !Files.isRegularFile(directory) && Marker.NODE.exists(directory);
    } catch (IOException unreadable) {
      return true;
    }
  }

  private static boolean isSame(Path first, Path second) {
    try {
      return Files.isSameFile(first, second);
    } catch (IOException missing) {
      return false;
    }
  }
}
