// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.model.Reason;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** What this node knows about the cluster's leader. */
public interface Leadership {
  /** This node's current Raft status. Cheap; any thread. */
  Standing standing();

  /** Only the role of {@link #standing}. Every write asks for it, and most ask for nothing else. */
  default Role role() {
    return standing().role();
  }

  /** Only the term of {@link #standing}, which every response has in its header. */
  default long term() {
    return standing().term();
  }

  /** Whether this node makes progress. Never blocks; any thread. */
  default Health health() {
    return Health.WELL;
  }

  /**
   * Runs {@code listener}, which must not block, when this node becomes a ready leader. It may also
   * run at other times.
   */
  default void onElected(Runnable listener) {}

  /** This node's role in the cluster. */
  enum Role {
    LEADER,
    FOLLOWER,
    CANDIDATE,
    LEARNER,
    /** Follows the log of a node, and is no member of the cluster. */
    RELAY,
    /** The node is starting or stopping. */
    NONE
  }

  /**
   * @param leader id of the leader, if known
   * @param ready whether this node leads and has applied an entry of its own term
   * @param contactAgeMillis time since this node last heard from a leader; 0 at the leader, {@link
   *     Long#MAX_VALUE} if it never did
   * @param commitIndex the last log index that this node knows to be committed
   * @param stateAgeMillis how old the applied state can be at most. A node may hear from the leader
   *     and still be behind. 0 at a leader that is ready, {@link Long#MAX_VALUE} if unknown
   */
  record Standing(
      Role role,
      long term,
      Optional<String> leader,
      boolean ready,
      long contactAgeMillis,
      long commitIndex,
      long stateAgeMillis) {
    /** The status of a node that has applied everything that it knows to be committed. */
    public Standing(
        Role role,
        long term,
        Optional<String> leader,
        boolean ready,
        long contactAgeMillis,
        long commitIndex) {
      this(role, term, leader, ready, contactAgeMillis, commitIndex, contactAgeMillis);
    }

    /**
     * Whether calls that need a leader must fail. A brief election does not count: the clients of a
     * dead leader reconnect during it, and Kubernetes lists everything again after a refused watch.
     */
    public boolean isLeaderless() {
      return contactAgeMillis > 3_000;
    }
  }

  /** Confirms that this node is still the leader. Any thread. */
  @FunctionalInterface
  interface Confirmer {
    /**
     * Asks a majority whether this node's term is still the latest. The round starts after this
     * call, and callers share rounds. The future always completes, and never exceptionally.
     *
     * @param deadlineNanos on the node's {@link Ticker}; after it nothing is confirmed
     */
    CompletableFuture<Confirmation> confirm(long deadlineNanos);

    /**
     * Confirms without asking any node, if this node and the voter are a quorum. {@link Leads} then
     * refers to the moment of the vote instead of this call.
     */
    default CompletableFuture<Confirmation> confirmByVote(Vote vote, long deadlineNanos) {
      return CompletableFuture.completedFuture(
          new Unconfirmed(Reason.NO_QUORUM, "the vote does not complete a quorum"));
    }

    /** The outcome of a round. */
    sealed interface Confirmation {}

    /**
     * At some moment after the call, this node was the leader and ready, and no later term had a
     * leader. Every write that any node had acknowledged before the call is applied here, and the
     * node's {@link ChangeListener} has been told of it.
     */
    record Leads(long term) implements Confirmation {}

    /**
     * @param reason NO_QUORUM, NOT_LEADER or OVERLOADED
     */
    record Unconfirmed(Reason reason, String message) implements Confirmation {}
  }

  /** This node's right to become the leader. */
  @FunctionalInterface
  interface Candidacy {
    /**
     * Stops this node from standing for election until it restarts, unless the other nodes elect no
     * leader. It still votes and keeps the log. If it is the leader, it hands leadership over. That
     * takes some seconds at most and may fail, so call this again while the node leads.
     */
    void renounce() throws InterruptedException;
  }
}
