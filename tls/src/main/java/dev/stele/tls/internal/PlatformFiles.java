// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;

/** The file operations whose rules differ between Windows and other systems. */
public final class PlatformFiles {
  private PlatformFiles() {}

  /** Whether the rules of Windows apply to {@code path}. */
  public static boolean isWindows(Path path) {
    return path.getFileSystem().getSeparator().equals("\\");
  }

  /**
   * Makes the entries of a directory durable, even if the thread is interrupted. On Windows, Java
   * cannot open a directory, so this only checks that it exists.
   */
  public static void syncDirectory(Path directory) throws IOException {
    if (isWindows(directory)) {
      Files.readAttributes(directory, BasicFileAttributes.class);
      return;
    }
    // An interrupt closes the channel. Ratis interrupts its voting threads after each election.
    boolean interrupted = Thread.interrupted();
    try {
      while (true) {
        try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
          channel.force(true);
          return;
        } catch (ClosedByInterruptException e) {
          interrupted = true;
          Thread.interrupted();
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
