// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.common.Marker;
import dev.stele.tls.internal.PrivateFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;

/** Discards a relay's data, in steps that a crash may interrupt. */
public final class RelayFiles {
  private static final String KEEP = "keep";

  private RelayFiles() {}

  static void discardAtNextStart(Path directory, boolean keepsOld) {
    try {
      Marker.DISCARD.write(directory, keepsOld ? KEEP : "");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Whether the store must be moved away before {@link #discardIfDue}. */
  public static boolean mustKeep(Path directory) throws IOException {
    return Marker.DISCARD.line(directory).filter(KEEP::equals).isPresent();
  }

  /**
   * Deletes {@code store} if the relay asked for that, or was found corrupt. Call before the store
   * is opened.
   */
  public static void discardIfDue(Path directory, Path store) throws IOException {
    PrivateFiles.createDirectories(store);
    if (Marker.DISCARD.exists(directory) || Marker.CORRUPT.exists(directory)) {
      DurableFiles.REAL.delete(directory.resolve(SavedContact.FILE));
      DurableFiles.REAL.deleteContents(store);
      DurableFiles.REAL.sync(store);
      DurableFiles.REAL.sync(directory);
      Marker.CORRUPT.delete(directory);
      Marker.DISCARD.delete(directory);
    }
  }
}
