// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.model.Reason;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Answers questions of other nodes. The callers are already authenticated. */
public interface PeerQueries {
  /** The Raft group of this node. */
  String groupId();

  /** The present term of this node. */
  long currentTerm();

  /**
   * An index that is confirmed to be committed. Only the leader answers, after a round that starts
   * after this call. The future always completes, and never exceptionally.
   *
   * @param deadlineNanos on the node's {@link Ticker}
   */
  CompletableFuture<IndexAnswer> confirmedIndex(long deadlineNanos);

  /** The same for a caller that has sent its vote. Needs no round if that vote suffices. */
  default CompletableFuture<IndexAnswer> confirmedIndex(Vote vote, long deadlineNanos) {
    return confirmedIndex(deadlineNanos);
  }

  /** This node's vote at this moment. Empty if it takes no part in Raft. */
  default Optional<Vote> vote() {
    return Optional.empty();
  }

  /**
   * The hash of this node's state at the log index {@code index}, once that is applied. The future
   * always completes, and never exceptionally.
   *
   * @param deadlineNanos on the node's {@link Ticker}
   */
  CompletableFuture<HashAnswer> stateHash(long index, long deadlineNanos);

  /** The log that relays follow; empty at a relay. */
  default Optional<LogFeed> feed() {
    return Optional.empty();
  }

  sealed interface HashAnswer {}

  /**
   * @param revision of the state at that index
   */
  record StateHash(long revision, long hash) implements HashAnswer {}

  /** The index was not applied in time, or it is too old and its hash is forgotten. */
  record HashUnknown(String why) implements HashAnswer {}

  sealed interface IndexAnswer {}

  record ConfirmedIndex(long term, long index) implements IndexAnswer {}

  /**
   * @param reason NO_QUORUM, NOT_LEADER or OVERLOADED
   */
  record NotConfirmed(Reason reason, String message) implements IndexAnswer {}
}
