// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/** The state of a {@link LeaseHandle}, by the clock of this process. */
public enum LeaseState {
  /** The lease is held, and renewals succeed. */
  HELD,
  /**
   * The lease is still held, but no renewal was acknowledged for two thirds of the TTL: finish your
   * work, or be ready to stop. The state goes back to HELD when a renewal succeeds.
   */
  IN_DOUBT,
  /** The lease is no longer held: stop acting. This state is final. */
  LOST
}
