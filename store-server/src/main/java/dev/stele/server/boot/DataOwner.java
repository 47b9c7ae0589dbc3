// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.lifecycle.Belonging;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The node that has started on a data directory, for a program that has yet to choose its id. */
public record DataOwner(String id, boolean wasRemoved) {
  /** Empty if no node has. Takes no lock, and blocks on disk I/O. */
  public static Optional<DataOwner> of(Path directory) throws IOException {
    return DataMarker.read(directory)
        .map(marker -> new DataOwner(marker.node(), marker.belonging() == Belonging.REMOVED));
  }
}
