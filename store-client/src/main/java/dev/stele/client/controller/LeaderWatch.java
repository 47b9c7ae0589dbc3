// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.replica.ReplicaStatus;
import java.util.Optional;

/**
 * Follows the leader of an election. It keeps the last known leader during an outage, and recovers
 * from disconnects, compaction and restores. Thread-safe; no method blocks.
 */
public interface LeaderWatch extends AutoCloseable {
  /**
   * The last known leader; empty if there was none. Sends no request.
   *
   * @throws dev.stele.client.error.UnavailableException until the store has first responded
   */
  Optional<LeaderInfo> leader();

  /** The age of {@link #leader}, and the cause if it is not updating. */
  ReplicaStatus status();

  /** Stops following. A listener call may still be running. */
  @Override
  void close();
}
