// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;

/**
 * A path to a directory that stops working if another directory takes its place. RocksDB creates
 * and deletes files by path, even while it closes, and so would destroy the database on a volume
 * that is mounted late.
 *
 * <p>The path leads through an empty subdirectory, the anchor, which is named after the device and
 * inode. Only a copy of the directory can have it too, until that copy is opened.
 */
final class AnchoredPath {
  private static final String PREFIX = "anchor-";

  private AnchoredPath() {}

  static Path of(Path directory) throws IOException {
    Object key = Files.readAttributes(directory, BasicFileAttributes.class).fileKey();
    Path anchor = directory.resolve(PREFIX + String.valueOf(key).replaceAll("[^A-Za-z0-9]", ""));
    try (DirectoryStream<Path> earlier = Files.newDirectoryStream(directory, PREFIX + "*")) {
      for (Path other : earlier) {
        if (!other.equals(anchor)) {
          Files.deleteIfExists(other);
        }
      }
    }
    return Files.createDirectories(anchor).resolve("..");
  }
}
