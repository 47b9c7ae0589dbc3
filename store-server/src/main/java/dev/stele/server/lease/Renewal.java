// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.Reason;

/** The outcome of a renewal. */
public sealed interface Renewal {
  /** The lease lives for this time, counted from the arrival of the renewal. */
  record Renewed(long ttlMillis) implements Renewal {}

  /** The lease is not held with that token, and never will be again. */
  record Lost(String message) implements Renewal {}

  /**
   * The outcome is unknown.
   *
   * @param reason NOT_LEADER, NO_QUORUM or OVERLOADED
   */
  record NotConfirmed(Reason reason, String message) implements Renewal {}
}
