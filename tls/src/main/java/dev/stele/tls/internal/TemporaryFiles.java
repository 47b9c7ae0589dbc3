// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Creates private temporary files. In a container, the temporary directory may be read-only. */
public final class TemporaryFiles {
  private TemporaryFiles() {}

  private static Path directory() {
    return Path.of(System.getProperty("java.io.tmpdir"));
  }

  /** Creates a file in the temporary directory. */
  public static Path createFile(String prefix, String suffix) throws IOException {
    try {
      return Files.createTempFile(directory(), prefix, suffix);
    } catch (IOException e) {
      throw unusable(e);
    }
  }

  /** Creates a directory in the temporary directory. */
  public static Path createDirectory(String prefix) throws IOException {
    return createDirectory(prefix, null);
  }

  /**
   * Creates a directory in the temporary directory, or else at {@code instead}.
   *
   * @param instead a path at the destination of the work, which only the caller uses. What a killed
   *     process left there is deleted.
   */
  public static Path createDirectory(String prefix, @Nullable Path instead) throws IOException {
    try {
      return Files.createTempDirectory(directory(), prefix);
    } catch (IOException e) {
      if (instead != null) {
        try {
          PlatformFiles.deleteTree(instead);
          PrivateFiles.createDirectory(instead);
          return instead;
        } catch (IOException also) {
          e.addSuppressed(also);
        }
      }
      throw unusable(e);
    }
  }

  /** Explains a failure to create a file in the temporary directory. */
  public static IOException unusable(IOException cause) {
    String reason = cause instanceof FileSystemException known ? known.getReason() : null;
    return new IOException(
        ("cannot write to the temporary directory %s (%s). Set java.io.tmpdir, or %s for the stele"
                + " command, to a writable directory")
            .formatted(
                directory(),
                reason == null ? cause.getClass().getSimpleName() : reason,
                PlatformFiles.isWindows(directory()) ? "TMP" : "TMPDIR"),
        cause);
  }
}
