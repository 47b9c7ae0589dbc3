// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.port.Vote;
import java.util.Optional;

/** A renewal with its true times, which the node does not know. */
final class SimRenewal extends PendingRenewal {
  final long sentNanos;
  final long arrivedNanos;
  private long reportedRanNanos;
  private int reportedPauses;
  private boolean reported;

  /**
   * @param sentNanos and {@code arrivedNanos}: by the true time
   */
  SimRenewal(
      LeaseRef lease, Optional<Vote> vote, long deadlineNanos, long sentNanos, long arrivedNanos) {
    super(lease, vote, deadlineNanos);
    this.sentNanos = sentNanos;
    this.arrivedNanos = arrivedNanos;
  }

  /** The Lessor receives it after the node has run for this time, with this number of pauses. */
  void reported(long ranNanos, int pauses) {
    reported = true;
    reportedRanNanos = ranNanos;
    reportedPauses = pauses;
  }

  boolean wasReported() {
    return reported;
  }

  long reportedRanNanos() {
    return reportedRanNanos;
  }

  int reportedPauses() {
    return reportedPauses;
  }
}
