// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;

/**
 * Waits for files that Windows will not rename, replace or delete while they are open. Readers and
 * virus scanners open them at any time, but briefly.
 */
final class BusyFiles {
  private BusyFiles() {}

  @FunctionalInterface
  interface Operation {
    void run() throws IOException;
  }

  static void retryOnWindows(Path path, Operation operation) throws IOException {
    if (PlatformFiles.isWindows(path)) {
      retry(operation, BusyFiles::pause);
    } else {
      operation.run();
    }
  }

  static void retry(Operation operation, LongConsumer pause) throws IOException {
    for (long millis = 1; ; millis *= 2) {
      try {
        operation.run();
        return;
      } catch (FileSystemException e) {
        if (millis > lastPauseMillis(e)) {
          throw e instanceof AccessDeniedException ? explained(e) : e;
        }
        pause.accept(millis);
      }
    }
  }

  /** The pauses double from 1 ms to this, and so add up to twice as much. */
  private static long lastPauseMillis(FileSystemException failure) {
    if (failure instanceof DirectoryNotEmptyException) {
      // A deleted file can stay in its directory until it is closed.
      return 64;
    }
    // A sharing violation has no class of its own, and its text is localized.
    return failure instanceof AccessDeniedException
            || failure.getClass() == FileSystemException.class
        ? 2048
        : 0;
  }

  private static AccessDeniedException explained(FileSystemException failure) {
    AccessDeniedException explained =
        new AccessDeniedException(
            failure.getFile(),
            failure.getOtherFile(),
            "a program has it open, or permission is denied");
    explained.initCause(failure);
    return explained;
  }

  private static void pause(long millis) {
    boolean interrupted = Thread.interrupted();
    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(millis));
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
