// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.io.File;
import java.io.IOException;

/** A committed entry cannot be read back from the log's file. */
final class DamagedEntryException extends IOException {
  private static final long serialVersionUID = 1L;

  private final long index;

  DamagedEntryException(long index, File file, IOException cause) {
    super("entry " + index + " is damaged in " + file + " (" + cause + ")", cause);
    this.index = index;
  }

  long index() {
    return index;
  }
}
