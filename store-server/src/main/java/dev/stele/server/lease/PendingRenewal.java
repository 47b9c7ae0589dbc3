// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.port.Vote;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** A pending renewal. It is also the future that the caller holds. */
class PendingRenewal extends CompletableFuture<Renewal> {
  private final LeaseRef lease;
  private final Optional<Vote> vote;
  private final long deadlineNanos;
  private long from;

  /**
   * @param deadlineNanos on the node's ticker
   */
  PendingRenewal(LeaseRef lease, Optional<Vote> vote, long deadlineNanos) {
    this.vote = vote;
    this.lease = lease;
    this.deadlineNanos = deadlineNanos;
  }

  LeaseRef lease() {
    return lease;
  }

  /** The vote of the node that forwarded the renewal. */
  Optional<Vote> vote() {
    return vote;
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
