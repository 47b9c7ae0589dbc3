// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Reads the free disk space. Tests supply their own implementation. */
@FunctionalInterface
public interface FreeSpace {
  /** The directory with the least free space. May block on the disk. */
  Least least() throws IOException;

  /**
   * @param bytes that this process may still write there
   */
  record Least(Path place, long bytes) {}

  /**
   * Reads the free space of {@code places}, which may be on one disk or on several.
   *
   * @param places existing directories, at least one
   */
  static FreeSpace of(List<Path> places) {
    List<Path> all = List.copyOf(places);
    return () -> {
      Least least = new Least(all.get(0), Long.MAX_VALUE);
      for (Path place : all) {
        // A FileStore parses the mount table. It is needed only to tell an error from a full disk.
        long bytes = place.toFile().getUsableSpace();
        if (bytes == 0) {
          bytes = Files.getFileStore(place).getUsableSpace();
        }
        if (bytes < least.bytes()) {
          least = new Least(place, bytes);
        }
      }
      return least;
    };
  }
}
