// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** A caller that waits for a lease. It is also the future that the caller holds. */
class Waiter extends CompletableFuture<LeaseRequests.Turn> {
  private final String name;
  private final Optional<Write> write;
  private long placeNanos;
  private final long deadlineNanos;
  private long sequence;

  /**
   * @param placeNanos when it started to wait, here or at another node, on this node's ticker
   */
  Waiter(String name, Optional<SessionTag> tag, long placeNanos, long deadlineNanos) {
    this.name = name;
    this.write = tag.map(it -> new Write(it.id(), it.sequence()));
    this.placeNanos = placeNanos;
    this.deadlineNanos = deadlineNanos;
  }

  /** Identifies the write that will acquire the lease. All its attempts have this in common. */
  record Write(SessionId session, long sequence) {}

  String name() {
    return name;
  }

  Optional<Write> write() {
    return write;
  }

  long placeNanos() {
    return placeNanos;
  }

  /** Keeps the place of an earlier attempt, however long this one took to arrive. */
  void succeed(Waiter earlier) {
    if (earlier.placeNanos - placeNanos < 0) {
      placeNanos = earlier.placeNanos;
    }
  }

  long deadlineNanos() {
    return deadlineNanos;
  }

  /** Distinguishes callers that arrived at the same moment. The queue sets it. */
  long sequence() {
    return sequence;
  }

  void sequence(long next) {
    sequence = next;
  }
}
