// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.KeptData;
import dev.stele.server.lifecycle.State;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** What must hold, unless a {@link Limit} applies. */
record Rules(World world) {
  private Node node(int node) {
    return world.nodes[node];
  }

  /** A leader has every write that its cluster has acknowledged. */
  void elected(int leader) {
    Log log = node(leader).log();
    if (!Log.contains(log, world.acknowledged(log.history))) {
      world.violateUnless(
          "a leader lacks an acknowledged write",
          Limit.UNWITNESSED_COPY,
          Limit.BLIND_FOUNDING,
          Limit.OLD_RELEASE);
    }
  }

  /** Only a restore begins another history. */
  void committed(int leader) {
    Log log = node(leader).log();
    List<Log> all = new ArrayList<>(world.past.acknowledged());
    int index = all.indexOf(world.acknowledged(log.history));
    if (index >= 0) {
      all.set(index, log);
    } else {
      if (!all.isEmpty() && log.history.group() == 0) {
        world.violateUnless(
            "a second cluster acknowledges writes", Limit.BLIND_FOUNDING, Limit.OLD_RELEASE);
      }
      all.add(log);
    }
    world.past = new World.Past(all, world.past.limits(), world.past.hasLoss());
    for (int node = 0;
        world.model.scenario.setsJoin() && node < world.model.scenario.size();
        node++) {
      // The operator waits until all nodes are ready.
      if (node(node).log() != null
          && !node(node).setup().joins()
          && !node(node).setup().renamed()) {
        world.nodes[node] = node(node).with(node(node).setup().joining());
      }
    }
  }

  /** Checks the reason for a node's next state. */
  void entering(int self, State before, State next) {
    boolean founds =
        before instanceof State.Surveying it
            ? it.witness() == null && next.equals(new State.Confirming(Belonging.FOUNDER))
            : before instanceof State.Starting
                && next instanceof State.Syncing
                && node(self).markers().belonging() == Belonging.UNDECIDED;
    if (founds && isBlind(self)) {
      world.note(Limit.BLIND_FOUNDING);
      if (isAwaited(self)) {
        world.note(Limit.AMBIGUOUS_AGE);
      }
    }
    if (before instanceof State.Closed || node(self).log() == null) {
      return;
    }
    Log own = node(self).log();
    Log acknowledged = world.acknowledged(own.history);
    Damage.Kind kind = next.damage().map(Damage::kind).orElse(Damage.Kind.CORRUPT);
    if (next instanceof State.Quarantined && kind == Damage.Kind.SECOND_CLUSTER) {
      if (own.history.group() != 0) {
        world.violate("an old node stops a restored cluster");
      } else if (acknowledged == world.past.acknowledged().get(0)) {
        world.violateUnless(
            "a second cluster stops the first one", Limit.AMBIGUOUS_AGE, Limit.OLD_RELEASE);
      }
    } else if (next instanceof State.Removed && !wasRemoved(self, own.history)) {
      world.violateUnless(
          "a member takes itself for removed", Limit.UNWITNESSED_COPY, Limit.BLIND_FOUNDING);
    }
  }

  /** Whether a cluster has formed without {@code self}, and has not heard of it since. */
  private boolean isAwaited(int self) {
    return Stream.of(world.nodes)
        .flatMap(node -> Stream.of(node.disk(), node.around().shelf()))
        .anyMatch(disk ->
            disk != null
                && disk.raft().cluster() != 0
                && disk.markers().founder(self) == Disk.AWAITED);
  }

  /** A node whose first entry never committed belongs to the cluster that its peers formed. */
  private boolean wasRemoved(int self, Log.History history) {
    Log own = world.acknowledged(history);
    return (own == null ? world.past.acknowledged() : List.of(own))
        .stream().anyMatch(log -> log.history.group() == history.group() && removes(log, self));
  }

  /** A removed node's old disk stays removed when its id returns as another incarnation. */
  private boolean removes(Log log, int self) {
    if (!log.config.at(self).isListed()) {
      return true;
    }
    boolean isRemovedLater = false;
    for (Log at = log; at != null; at = at.previous) {
      Config.Place place = at.config.at(self);
      if (place.incarnation() == node(self).disk().incarnation()) {
        return isRemovedLater;
      }
      isRemovedLater |= place.role() == Config.Role.REMOVED;
    }
    return false;
  }

  /** Whether a cluster has run, and nothing that {@code self} must heed shows it. */
  private boolean isBlind(int self) {
    Node.Setup setup = node(self).setup();
    if (setup.joins() || !world.past.hasLoss()) {
      return false;
    }
    for (int peer = 0; peer < setup.founders() && setup.founders() > 1; peer++) {
      boolean isHeard =
          world.finds(self, peer) && node(peer).isReachable() && !node(self).around().isolated();
      if (peer != self
          && node(peer).disk().hasRun()
          && (isHeard || world.model.scenario.needsAllFounders())) {
        return false;
      }
    }
    return true;
  }

  /** Data that a node sets aside by itself, or advises to delete, has another copy. */
  void discards(Disk.Raft data) {
    for (Node other : world.nodes) {
      if (Log.contains(other.log(), data.committed())) {
        return;
      }
    }
    String rule = "the only copy of an acknowledged write is discarded";
    if (data.sawConflict()) {
      world.violateUnless(rule, Limit.OLD_RELEASE);
    } else {
      world.violateUnless(rule, Limit.UNWITNESSED_COPY, Limit.BLIND_FOUNDING, Limit.RESTORE);
    }
  }

  /** The rules for every state. */
  void always() {
    for (int self = 0; self < world.nodes.length; self++) {
      Node node = node(self);
      if (node.markers().kept() != null
          && node.isOpen()
          && KeptData.mayDelete(node.disk().kept(), node.state())) {
        discards(node.markers().kept().raft());
      }

      if (node.leads()) {
        readyMeansSafe(self);
        if (!world.past.hasLoss() && node.raft().commit() > 0) {
          quorumHasData(self);
        }
      }
    }
  }

  /** Otherwise, the cluster could never elect another leader. */
  void quorumHasData(int leader) {
    int[] withData = new int[world.nodes.length];
    Arrays.setAll(
        withData, it -> node(it).log() == null ? Config.NONE : node(it).disk().incarnation());
    if (!node(leader).log().config.isQuorum(withData)) {
      world.violateUnless("the voters with data are no quorum", Limit.UNWITNESSED_COPY);
    }
  }

  /** While all members are ready, the others can elect a leader without any one of them. */
  private void readyMeansSafe(int leader) {
    RaftModel raft = new RaftModel(world);
    Log log = node(leader).log();
    int voters = 0;
    for (int member = 0; member < world.nodes.length; member++) {
      Config.Place place = log.config.at(member);
      if (!place.isListed() && node(member).around().wish() != Node.Wish.REMOVE) {
        continue;
      }
      boolean isReady =
          node(member).state() instanceof State.Serving
              && Log.contains(log, node(member).log())
              && !node(member).hasMoved(member)
              && raft.leaderOf(member) == leader
              && node(member).disk().incarnation() == place.incarnation();
      // A removal needs a quorum both with and without its node.
      if (!isReady || node(member).around().wish() == Node.Wish.REMOVE) {
        return;
      }
      voters++;
    }
    for (int lost = 0; voters > 2 && lost < world.nodes.length; lost++) {
      int gone = lost;
      if (IntStream.range(0, world.nodes.length)
          .noneMatch(it -> it != gone && raft.canWin(it, voter -> voter != gone))) {
        world.violateUnless(
            "all nodes are ready, but the loss of " + Config.id(lost) + " would lose the quorum",
            Limit.OLD_RELEASE,
            Limit.UNWITNESSED_COPY);
      }
    }
  }

  /**
   * The leader of the oldest or the latest restored history that serves; else {@link Config#NONE}.
   */
  int servingLeader() {
    int best = Config.NONE;
    for (int leader = 0; leader < world.nodes.length; leader++) {
      if (node(leader).leads()
          && node(leader).state().damage().isEmpty()
          && (best == Config.NONE || rank(leader) > rank(best))) {
        best = leader;
      }
    }
    return best;
  }

  private int rank(int leader) {
    Log.History history = node(leader).log().history;
    return history.group() * 100 - history.cluster();
  }

  /** All faults have ended, and the nodes have nothing left to do. No operator has helped yet. */
  void atRest() {
    int best = servingLeader();
    for (int other = 0; other < world.nodes.length && best != Config.NONE; other++) {
      // Clusters that do not list each other never meet.
      if (other != best
          && node(other).leads()
          && node(best).log().config.at(other).isListed()
          && node(other).state().damage().isEmpty()) {
        world.violateUnless(
            "two clusters keep acknowledging writes",
            Limit.AMBIGUOUS_AGE,
            Limit.RESTORE,
            Limit.OLD_RELEASE);
      }
    }
    if (best == Config.NONE) {
      world.violateUnless("the cluster has no leader", Limit.LOST_QUORUM, Limit.UNWITNESSED_COPY);
    }
  }

  /** Whether at least two other voters have their data, and no change is in progress. */
  boolean canSpare(int lost) {
    List<Log> all = world.past.acknowledged();
    if (all.size() != 1
        || all.get(0).config.isJoint()
        || all.get(0).history.group() != node(lost).raft().group()) {
      return false;
    }
    Config config = all.get(0).config;
    List<Integer> voters = config.nodes(place -> place.role() == Config.Role.VOTER);
    for (int voter : voters) {
      Node other = node(voter);
      boolean hasData =
          other.log() != null
              && other.markers().damage() == null
              && other.log().config.equals(config)
              && other.log().history.equals(all.get(0).history)
              && other.disk().incarnation() == config.at(voter).incarnation();
      if (!hasData && (voter != lost || other.log() != null)) {
        return false;
      }
    }
    return voters.size() >= 3;
  }

  /** The same after the manual's remedies: a quorum has healed every member. */
  void atEnd() {
    int leader = servingLeader();
    if (leader == Config.NONE) {
      return;
    }
    Log log = node(leader).log();
    List<Integer> voters = log.config.nodes(it -> it.role() == Config.Role.VOTER);
    for (int member : log.config.nodes(Config.Place::isListed)) {
      if (node(member).state() instanceof State.Serving
          && node(member).log() == log
          && !node(member).hasMoved(member)) {
        continue;
      }
      if (voters.size() < 3
          && voters.contains(member)
          && node(member).state() instanceof State.Damaged) {
        // The quorum needs its data until another voter is added.
        continue;
      }
      world.violateUnless(
          "a quorum does not heal " + Config.id(member),
          Limit.UNWITNESSED_COPY,
          Limit.AMBIGUOUS_AGE);
    }
  }
}
