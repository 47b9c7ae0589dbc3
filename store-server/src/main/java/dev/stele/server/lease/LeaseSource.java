// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import java.util.OptionalLong;
import java.util.function.Consumer;

/** Where a leader loads the held leases from when it starts its timers. */
@FunctionalInterface
interface LeaseSource {
  /**
   * Visits the leases that are held in the applied state of this node, one by one, because all of
   * their names may not fit the heap. Returns the revision of that state.
   */
  long load(Consumer<Holding> visitor);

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
