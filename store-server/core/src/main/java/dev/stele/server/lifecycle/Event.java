// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import java.util.List;
import java.util.Optional;
import java.util.SortedMap;

/** Something that a node learns, from its disk, its Raft, its peers or its operator. */
public sealed interface Event {
  /**
   * The node has locked its data directory.
   *
   * @param requested whether an operator has asked it to rejoin
   */
  record Started(boolean requested, Optional<Damage> damage) implements Event {}

  /**
   * The result of {@link Effect.Load}.
   *
   * @param reincarnated whether the node has a later incarnation than its first
   * @param keepsData whether the directory holds data that was set aside
   */
  record Loaded(
      Belonging belonging, boolean reincarnated, boolean keepsData, Optional<Damage> damage)
      implements Event {}

  /**
   * {@link Effect.Open} has failed.
   *
   * @param damage present if damaged files are the cause
   */
  record OpenFailed(Optional<Damage> damage) implements Event {}

  /** An {@link Effect.Save} is durable. */
  record Saved() implements Event {}

  /**
   * The result of {@link Effect.Survey}.
   *
   * @param answers by node id. Peers may be missing once one has denied this node
   * @param elapsedMillis since the previous survey
   */
  record Surveyed(SortedMap<String, SurveyAnswer> answers, long elapsedMillis) implements Event {}

  /** A leader that does not list this node is about to add it. */
  record Invited() implements Event {}

  /** The same, for an id that the cluster has removed: only a new incarnation can be added. */
  record InvitedBack() implements Event {}

  /**
   * This node is its first incarnation, but its cluster has committed a later one. Unlike a member,
   * a node without a configuration cannot ask for that.
   */
  record Superseded(boolean hasData) implements Event {}

  /**
   * An authenticated peer with a cluster's data has called this node as one of its members.
   *
   * @param repairObstacle present if the caller leads: why it would not repair this node, or an
   *     empty string if it would
   * @param stranger present if the caller's data is of another cluster than this node's
   */
  record Called(String caller, Optional<String> repairObstacle, Optional<Stranger> stranger)
      implements Event {}

  /**
   * The leader has refused this node's claim, because its committed configuration omits the node.
   */
  record NotMember() implements Event {}

  /**
   * What tells which of two clusters is the older one.
   *
   * @param founded whether this node has founded its cluster, and was neither added nor restored
   * @param recently whether that was less than a day ago
   * @param knowsCaller whether the caller answered at that founding, or has asked or was added
   *     since
   * @param awaitedByCaller whether the caller's cluster was founded without this node, which has
   *     never contacted the caller
   */
  record Stranger(
      boolean founded, boolean recently, boolean knowsCaller, boolean awaitedByCaller) {}

  /**
   * A periodic sample of this node's Raft.
   *
   * @param awaitsEpoch whether the store was restored, and has had no leader since
   * @param hasMoved whether the cluster has yet to record the addresses in its settings
   * @param logDamage describes an unreadable entry of the log
   * @param elapsedMillis since the previous sample
   */
  record Observed(
      Seat seat,
      Contact contact,
      boolean awaitsEpoch,
      boolean hasMoved,
      Optional<String> logDamage,
      long elapsedMillis)
      implements Event {}

  /** This incarnation's place in the latest configuration. */
  enum Seat {
    /** There is no configuration, or it is not committed, or a change is in progress. */
    UNSETTLED,
    /** The same, but that configuration records the node's removal. */
    LEAVING,
    REMOVED,
    /** Not listed: the node is yet to be added, or the first release has removed it. */
    ABSENT,
    LEARNER,
    /** A learner that is being added as a voter. */
    PROMOTING,
    /** A learner that replaces its former self as a voter. */
    RETURNING,
    VOTER
  }

  /** This node's contact with a leader. */
  enum Contact {
    LEADS,
    FOLLOWS,
    /** It has had no leader yet. */
    NONE,
    /** It has a configuration, but its leader is silent or its Raft has stopped. */
    LOST
  }

  /**
   * An answer to {@link Effect.AskPeers}: the committed configuration of a peer of this cluster.
   *
   * @param ownIndex the log index of this node's own configuration
   */
  record Listed(String raftId, long ownIndex, long index, List<String> nodes, List<String> raftIds)
      implements Event {}

  /** A check has found that this node's data is wrong, or that its leader's is. */
  record DamageFound(Damage damage) implements Event {}

  /** An operator has run {@code stele cluster rejoin}. */
  record RejoinRequested() implements Event {}

  /**
   * The result of {@link Effect.AskConsent}.
   *
   * @param objection why the node must keep its data; empty if it need not
   */
  record Consent(SetAsideReason reason, Optional<String> objection) implements Event {}

  /** The node must reopen to use a snapshot from a peer, or another Raft group. */
  record Reopen() implements Event {}

  /** The path of the data directory no longer leads to the files that the node has opened. */
  record Exchanged() implements Event {}

  /** The node's process or application stops it. */
  record Stop() implements Event {}
}
