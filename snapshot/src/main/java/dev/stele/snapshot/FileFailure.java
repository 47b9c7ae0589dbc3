// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * Describes a file failure with both the path and the cause. The system's message for a failed
 * write has no path ("No space left on device"), and some exceptions have only the path.
 */
public final class FileFailure {
  private FileFailure() {}

  /** Adds {@code file} to a failure that does not already name a file. */
  public static IOException of(Path file, IOException failure) {
    if (failure instanceof FileSystemException || failure instanceof ClosedChannelException) {
      return failure;
    }
    FileSystemException named = new FileSystemException(file.toString(), null, text(failure));
    named.initCause(failure);
    return named;
  }

  /** A one-line, human-readable description. */
  public static String text(Throwable failure) {
    String message = failure.getMessage();
    if (message == null) {
      return failure.getClass().getSimpleName();
    }
    if (failure instanceof FileSystemException file && file.getReason() == null) {
      if (failure instanceof NoSuchFileException) {
        return message + " does not exist";
      }
      return message
          + ": "
          + (failure instanceof AccessDeniedException
              ? "permission denied"
              : failure.getClass().getSimpleName());
    }
    return message;
  }
}
