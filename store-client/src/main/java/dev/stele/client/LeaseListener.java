// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;

/**
 * Receives a lease's status changes. A listener's methods are called one at a time and in order, on
 * one of the client's threads. If the state changes faster than the listener returns, it receives
 * only the latest.
 *
 * <p>An exception from the listener is logged. The listener still receives the next state, so it
 * cannot miss the loss of the lease.
 */
@FunctionalInterface
public interface LeaseListener {
  /** Called when the status changes. LOST is delivered exactly once, and last. */
  void onStatus(LeaseHandle lease, LeaseStatus status);

  /**
   * Called when the store acknowledges a renewal in time.
   *
   * @param roundTrip the time from just before the renewal was sent until its acknowledgement
   *     arrived
   */
  default void onRenewed(LeaseHandle lease, Duration roundTrip) {}
}
