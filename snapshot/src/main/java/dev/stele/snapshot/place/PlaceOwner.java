// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/**
 * Names the cluster of a place's encrypted snapshots, whose headers a publisher cannot read.
 *
 * @param since the first snapshot that this applies to
 */
public record PlaceOwner(String clusterId, PublishedSnapshot since) {
  /** The name of its file. */
  public static final String NAME = "cluster";

  private static final int MAX_BYTES = 1024;

  /** The content of its file: the cluster id and the snapshot's name, a line each. */
  public byte[] bytes() {
    return (clusterId + "\n" + since.name() + "\n").getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Reads its file.
   *
   * @throws IOException also if it is damaged, which must not pass for a place without an owner
   */
  public static Optional<PlaceOwner> read(InputStream in) throws IOException {
    List<String> lines =
        new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8).lines().toList();
    Optional<PublishedSnapshot> since =
        lines.size() == 2 ? PublishedSnapshot.parse(lines.get(1)) : Optional.empty();
    if (since.isEmpty()) {
      throw new IOException(
          "the file '"
              + NAME
              + "' is damaged: delete it if the snapshots there are of this cluster");
    }
    return Optional.of(new PlaceOwner(lines.get(0), since.get()));
  }

  boolean covers(PublishedSnapshot snapshot) {
    return snapshot.isSince(since);
  }
}
