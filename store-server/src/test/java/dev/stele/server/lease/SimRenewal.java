// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.LeaseRef;

/** A renewal with its true times, which the node does not know. */
final class SimRenewal extends PendingRenewal {
  final long sentNanos;
  final long arrivedNanos;
  private long toldRanNanos;
  private int toldPauses;
  private boolean told;

  /**
   * @param sentNanos and {@code arrivedNanos}: by the true time
   */
  SimRenewal(LeaseRef lease, long deadlineNanos, long sentNanos, long arrivedNanos) {
    super(lease, deadlineNanos);
    this.sentNanos = sentNanos;
    this.arrivedNanos = arrivedNanos;
  }

  /** The Lessor receives it after the node has run for this time, with this number of pauses. */
  void told(long ranNanos, int pauses) {
    told = true;
    toldRanNanos = ranNanos;
    toldPauses = pauses;
  }

  boolean wasTold() {
    return told;
  }

  long toldRanNanos() {
    return toldRanNanos;
  }

  int toldPauses() {
    return toldPauses;
  }
}
