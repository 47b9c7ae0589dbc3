// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.LeaseRef;
import java.util.concurrent.CompletableFuture;

/** A pending renewal. It is also the future that the caller holds. */
class PendingRenewal extends CompletableFuture<Renewal> {
  private final LeaseRef lease;
  private final long deadlineNanos;
  private long from;

  /**
   * @param deadlineNanos on the node's ticker
   */
  PendingRenewal(LeaseRef lease, long deadlineNanos) {
    this.lease = lease;
    this.deadlineNanos = deadlineNanos;
  }

  LeaseRef lease() {
    return lease;
  }

  long deadlineNanos() {
    return deadlineNanos;
  }

  /** The moment from which the renewal counts, in {@link LeaseTime}: shortly after its arrival. */
  long from() {
    return from;
  }

  void from(long moment) {
    from = moment;
  }
}
