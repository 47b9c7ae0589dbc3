// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

import java.nio.charset.StandardCharsets;

/** The column families that contain rows. */
public enum ColumnFamily {
  /** From keys to facts or tombstones. */
  FACTS("facts"),
  /** From positions to changes. */
  HISTORY("history"),
  /** From the positions of deletes to their keys, until the tombstones are deleted. */
  TOMBSTONES("tombstones"),
  /** From ids to client sessions. */
  SESSIONS("sessions"),
  /** From names of leases to their states. */
  LEASES("leases"),
  /**
   * Keys only: a lease's name and the key of a fact that is bound to it. Also holds the heads of
   * etcd keys ({@code HeadCodec}) and the {@code VersionIndex}.
   */
  BINDINGS("bindings"),
  /**
   * One row with the format, the applied position and the store's metadata; another with the
   * position through which history is reclaimed.
   */
  META("meta");

  private final String label;

  ColumnFamily(String label) {
    this.label = label;
  }

  public String label() {
    return label;
  }

  public byte[] nameBytes() {
    return label.getBytes(StandardCharsets.UTF_8);
  }
}
