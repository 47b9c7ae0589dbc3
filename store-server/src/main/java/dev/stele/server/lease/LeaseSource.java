// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import java.util.List;
import java.util.OptionalLong;

/** Where a leader finds the held leases when it starts to count. */
@FunctionalInterface
interface LeaseSource {
  /** The leases that are held in the applied state of this node. */
  Loaded load();

  /**
   * @param revision of the state that was read
   */
  record Loaded(long revision, List<Holding> holdings) {}

  /**
   * A lease that is held.
   *
   * @param token of the present holding
   * @param checkpointMillis the recorded remaining time; empty if there is none
   * @param by the caller that acquired it or handed it over; empty if it has no name
   */
  record Holding(
      String name, long token, long ttlMillis, OptionalLong checkpointMillis, String by) {
    /** Of a caller without a name. */
    Holding(String name, long token, long ttlMillis, OptionalLong checkpointMillis) {
      this(name, token, ttlMillis, checkpointMillis, "");
    }
  }
}
