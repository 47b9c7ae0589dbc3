// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import java.util.List;
import java.util.OptionalLong;

/** Where a leader loads the held leases from when it starts its timers. */
@FunctionalInterface
interface LeaseSource {
  /** The leases that are held in the applied state of this node. */
  Loaded load();

  /**
   * @param revision of the state that was read
   */
  record Loaded(long revision, List<Holding> holdings) {}

  /**
   * A held lease.
   *
   * @param token its current fencing token
   * @param checkpointMillis the recorded remaining time; empty if there is none
   * @param by the caller that acquired it or handed it over; empty if it has no name
   */
  record Holding(
      String name, long token, long ttlMillis, OptionalLong checkpointMillis, String by) {
    /** A lease of an anonymous caller. */
    Holding(String name, long token, long ttlMillis, OptionalLong checkpointMillis) {
      this(name, token, ttlMillis, checkpointMillis, "");
    }
  }
}
