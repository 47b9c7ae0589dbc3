// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import java.util.OptionalLong;
import java.util.function.Consumer;

/** The held leases in the applied state of this node. */
interface LeaseSource {
  /**
   * Visits the leases that are held in the applied state of this node, one by one, because all of
   * their names may not fit the heap. Returns the revision of that state.
   */
  long load(Consumer<Holding> visitor);

  /** The number of facts that are bound to the lease {@code name}. */
  long boundFacts(String name);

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
