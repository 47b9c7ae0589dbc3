// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

import dev.stele.server.common.DurableFiles;
import dev.stele.tls.internal.PlatformFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A path to a directory that stops working if another directory takes its place. RocksDB creates
 * and deletes files by path, even while it closes, and so would destroy the database on a volume
 * that is mounted late.
 *
 * <p>The path leads through a subdirectory, the anchor, which is named after the device and inode.
 * Only a copy of the directory can have it too, until that copy is opened.
 */
final class AnchoredPath {
  /** Not "anchor-", which release 1.0.0 expects to be empty. */
  private static final String PREFIX = "anchor.";

  private AnchoredPath() {}

  static Path of(Path directory) throws IOException {
    if (PlatformFiles.isWindows(directory)) {
      // Windows resolves ".." without the disk, and moves no directory that has open files.
      return directory;
    }
    Object key = PlatformFiles.identity(directory);
    Path anchor = directory.resolve(PREFIX + String.valueOf(key).replaceAll("[^A-Za-z0-9]", ""));
    try (DirectoryStream<Path> earlier = Files.newDirectoryStream(directory, "anchor[.-]*")) {
      for (Path other : earlier) {
        if (!other.equals(anchor)) {
          DurableFiles.REAL.delete(other);
        }
      }
    }
    // Cleanup jobs delete empty directories and files.
    Path keep = Files.createDirectories(anchor).resolve("keep");
    if (Files.notExists(keep)) {
      Files.writeString(keep, "A running node needs this directory.\n");
    }
    return anchor.resolve("..");
  }
}
