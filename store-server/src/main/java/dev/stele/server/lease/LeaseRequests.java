// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.Vote;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * The interface through which the rest of the node uses the leader's leases. Any thread; never
 * blocks. Futures always complete, and never exceptionally. They complete on a thread that must not
 * be blocked.
 */
public interface LeaseRequests {
  /** The maximum number of callers that wait for one lease. */
  int MAX_WAITERS = 10_000;

  /** The most callers that wait for all leases together. */
  int MAX_WAITERS_ALL = 100_000;

  /**
   * Renews {@code lease}. The new TTL starts with this call.
   *
   * @param deadlineNanos on the node's {@link dev.stele.server.port.Ticker}; after it the answer is
   *     {@link Renewal.NotConfirmed}
   */
  default CompletableFuture<Renewal> renew(LeaseRef lease, long deadlineNanos) {
    return renew(lease, Optional.empty(), deadlineNanos);
  }

  /**
   * The same for a renewal that another node may have forwarded.
   *
   * @param vote of that node, cast after the renewal had arrived there
   */
  CompletableFuture<Renewal> renew(LeaseRef lease, Optional<Vote> vote, long deadlineNanos);

  /**
   * Waits until {@code name} is free. Callers get their turns in arrival order.
   *
   * @param tag of the write that will acquire the lease. A later wait with the same tag replaces
   *     this one, which is then notified
   * @param waitedNanos how long the caller has already waited at another node; it is queued as if
   *     it had arrived that much earlier
   * @param deadlineNanos on the node's {@link dev.stele.server.port.Ticker}. Cancel the future to
   *     stop waiting earlier
   */
  CompletableFuture<Turn> awaitTurn(
      String name, Optional<SessionTag> tag, long waitedNanos, long deadlineNanos);

  /** Takes the turn on this thread. Empty if the caller may have to {@link #awaitTurn wait}. */
  default Optional<Turn.Yours> tryTurn(String name, Optional<SessionTag> tag, long deadlineNanos) {
    return Optional.empty();
  }

  /**
   * Reports that {@code origin} has queued the release of {@code lease} for the log. The next
   * caller gets its turn now, so that the two commits overlap.
   */
  default void releasing(LeaseRef lease, Origin origin) {}

  /**
   * The time until {@code lease} expires. Empty if this node is not the leader or the lease is not
   * held.
   */
  OptionalLong remainingMillis(LeaseRef lease);

  /**
   * The token of the lease {@code name}, without reading the store, which may be ahead. Empty if
   * this node is not the leader or knows no such lease.
   */
  OptionalLong token(String name);

  /**
   * The leases that {@code caller} was the last to acquire or hand over, without those in {@code
   * except}. 0 if this node is not the leader.
   */
  int heldBy(String caller, String... except);

  /** Runs {@code action} once {@link #heldBy} includes all changes that have been applied. */
  default void whenCounted(Runnable action) {
    action.run();
  }

  /** The number of callers that wait for {@code name} at this node. */
  int waiters(String name);

  /** How a wait ended. */
  sealed interface Turn {
    /**
     * It is the caller's turn: the lease is free or being released, as far as this leader knows.
     * Nobody else gets a turn until {@code done} runs or the deadline of the wait passes. The
     * caller should propose the acquisition now.
     *
     * @param done run it once the outcome of the acquisition is known
     * @param behind the origin of a release in flight. The acquisition must be proposed with the
     *     same origin, which keeps it from overtaking the release
     */
    record Yours(Runnable done, Optional<Origin> behind) implements Turn {
      public Yours(Runnable done) {
        this(done, Optional.empty());
      }
    }

    /** The deadline passed first. */
    record Late() implements Turn {}

    /** More than {@link #MAX_WAITERS} callers would wait. */
    record Full() implements Turn {}

    /** This node is not the leader, or no longer. Wait at another node. */
    record Elsewhere() implements Turn {}

    /** Another call with the same session and sequence waits in place of this one. */
    record Replaced() implements Turn {}
  }
}
