// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.tls.internal.PlatformFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * The steps by which a node updates small files atomically: a crash or power loss leaves either the
 * old file or the new one, intact.
 *
 * <p>The steps are uninterruptible. Some callers run on threads that are stopped by interrupts, and
 * a half-written file or an unpersisted vote would amount to a disk failure.
 *
 * <p>Tests override the steps to stop a node between any two of them. A lambda overrides only
 * {@link #sync}.
 */
@FunctionalInterface
public interface DurableFiles {
  /** The real file system. */
  DurableFiles REAL = PlatformFiles::syncDirectory;

  /** The suffix of a file's name while it is being written. */
  String UNFINISHED = ".tmp";

  /** At the top of many file systems, and readable only by root. */
  String LOST_AND_FOUND = "lost+found";

  /** Makes the directory entries of {@code folder} durable. Blocks on the disk. */
  void sync(Path folder) throws IOException;

  /** Atomically replaces {@code file} with {@code bytes}. Returns once the change is durable. */
  default void replace(Path file, byte[] bytes) throws IOException {
    Path unfinished = file.resolveSibling(file.getFileName() + UNFINISHED);
    write(unfinished, bytes);
    rename(unfinished, file);
    sync(file.toAbsolutePath().getParent());
  }

  /**
   * Writes a file, overwriting any existing one. Its content is durable on return; its directory
   * entry is durable after {@link #sync}.
   */
  default void write(Path file, byte[] bytes) throws IOException {
    PlatformFiles.write(file, bytes);
  }

  /** Atomically renames {@code from} to {@code to}, replacing any existing file. */
  default void rename(Path from, Path to) throws IOException {
    PlatformFiles.renameBeforeSync(from, to);
  }

  /** Deletes a file, or a directory recursively, if it exists. */
  default void delete(Path path) throws IOException {
    PlatformFiles.deleteTree(path);
  }

  /** Empties a directory that may be a link or a mount point. */
  default void deleteContents(Path directory) throws IOException {
    for (Path each : contents(directory)) {
      delete(each);
    }
  }

  /** The entries of a directory, without those of its file system; none if it does not exist. */
  static List<Path> contents(Path directory) throws IOException {
    try (Stream<Path> inside = Files.list(directory)) {
      return inside.filter(it -> !it.endsWith(LOST_AND_FOUND)).toList();
    } catch (NoSuchFileException absent) {
      return List.of();
    }
  }

  /**
   * Whether {@code path} exists. {@link Files#exists} also says no if the disk fails or access is
   * denied, which would make a node take its data for lost.
   */
  static boolean exists(Path path) throws IOException {
    try {
      path.getFileSystem().provider().checkAccess(path);
      return true;
    } catch (NoSuchFileException absent) {
      return false;
    }
  }
}
