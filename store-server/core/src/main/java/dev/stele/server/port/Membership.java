// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.model.Reason;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Changes the set of nodes while the cluster runs. This has nothing to do with the kind {@code
 * member}, whose facts clients register. Any thread.
 */
public interface Membership {
  /**
   * Carries out a change, as far as possible before the deadline. The same change may be requested
   * again, whatever the outcome was: it continues where it stopped. The future always completes,
   * and never exceptionally.
   *
   * @param deadlineNanos on the node's {@link Ticker}; if the change takes longer, the outcome is
   *     {@link Waiting}
   */
  CompletableFuture<Outcome> change(Change change, long deadlineNanos);

  /**
   * Gives up leadership, because this node is stalled or its disk is slow. Unlike a {@link
   * Transfer} this needs nothing from the disk, and does not wait for other changes. Does not
   * block.
   */
  default void resign(String successor) {}

  /** How much the operator prefers this node as the leader; 0 is the lowest priority. */
  default int leaderPriority() {
    return 0;
  }

  /** The cluster's nodes, as this node knows them. */
  Members members();

  /** Whether this node was started to join a cluster and has not been added yet. */
  boolean isNewcomer();

  /**
   * Present if this server is a relay. Its {@link #members} then are only itself, so that clients
   * learn of no node.
   */
  default Optional<Relay> relay() {
    return Optional.empty();
  }

  /** The address of this node while it waits to be added. Empty at any other node. */
  default Optional<NodeAddress> waitsAt() {
    return Optional.empty();
  }

  /**
   * Tells a node that waits to be added which Raft group its cluster has. A cluster that was
   * restored has another group than its name implies. Does not block.
   *
   * @param cluster the name of the leader's cluster
   * @return whether this node changes to that group, for which it reopens itself; false unless it
   *     waits to be added to a cluster of that name
   */
  boolean comesTo(String groupId, String cluster);

  /** Empty at a relay. */
  default Optional<Repairs> repairs() {
    return Optional.empty();
  }

  /** Empty at a relay. */
  default Optional<Moves> moves() {
    return Optional.empty();
  }

  /** Answers peers that have lost their data, or want to set it aside. No method blocks. */
  interface Repairs {
    /** Of this node. */
    String clusterName();

    /** The {@link RaftIds} of the configuration. */
    Set<String> raftIds();

    /** Whether the founder {@code node} has not run before, as far as this node can tell. */
    CompletableFuture<Boolean> admitsFounder(String node, String dataId);

    /**
     * At the leader: why {@code node} must keep its data. Empty if the cluster can repair it.
     *
     * @param requested whether an operator asks for it
     */
    Optional<String> objectionToSetAside(String node, boolean requested);

    /**
     * At the leader: transfers leadership, so that a successor can consent to this node's rejoin.
     * Returns why this node still leads. Blocks.
     */
    Optional<String> handOverToRejoin() throws InterruptedException;
  }

  /** A change of the cluster's nodes. */
  sealed interface Change {
    /** The id of the node to change. */
    String id();
  }

  /**
   * @param learner whether the node stays a learner and never counts in a majority
   */
  record Add(NodeAddress node, boolean learner) implements Change {
    @Override
    public String id() {
      return node.id();
    }
  }

  /** Turns a learner into a voter. */
  record Promote(String id) implements Change {}

  record Remove(String id) implements Change {}

  /** Gives a member other addresses, at which it need not run yet. */
  record Move(NodeAddress node) implements Change {
    @Override
    public String id() {
      return node.id();
    }
  }

  /** Gives a node's place and role to its new incarnation. Only the leader asks for it. */
  record Repair(String id, String incarnation) implements Change {}

  /** Makes a voter the leader. */
  record Transfer(String id) implements Change {}

  /** The outcome of a change. */
  sealed interface Outcome {}

  record Done() implements Outcome {}

  /**
   * The change did not finish before the deadline.
   *
   * @param why a human-readable reason
   * @param lagEntries how many log entries a joining node is behind
   */
  record Waiting(String why, long lagEntries) implements Outcome {}

  /**
   * This call changed nothing.
   *
   * @param field of the change: {@code id}, {@code api} or {@code raft}; empty for none of them
   */
  record Refused(Reason reason, String field, String message) implements Outcome {}

  /**
   * One configuration of the cluster.
   *
   * @param index of its log entry; negative before there is one
   * @param committed whether it is final
   * @param leaving voters of the previous configuration that are not voters in this one; they still
   *     count until the change is complete
   */
  record Members(
      long index,
      boolean committed,
      List<NodeAddress> voters,
      List<NodeAddress> learners,
      List<NodeAddress> leaving) {
    public Members {
      voters = List.copyOf(voters);
      learners = List.copyOf(learners);
      leaving = List.copyOf(leaving);
    }

    /** Whether {@code id} is a voter or a learner. */
    public boolean lists(String id) {
      return voters.stream().anyMatch(node -> node.id().equals(id))
          || learners.stream().anyMatch(node -> node.id().equals(id));
    }
  }

  /** The nodes of the cluster, as the log says. Any thread; cheap enough for every call. */
  @FunctionalInterface
  interface Nodes {
    /**
     * All voters and learners, including this node if it is one. Immutable, and the same object as
     * long as nothing changes.
     */
    List<NodeAddress> nodes();
  }

  /** The voters of the cluster, as the log says. Any thread; cheap. */
  @FunctionalInterface
  interface VoterSets {
    /**
     * The ids of the voters. There is one set, or two while the configuration changes: a decision
     * then needs a majority of each.
     */
    List<Set<String>> electorates();
  }
}
