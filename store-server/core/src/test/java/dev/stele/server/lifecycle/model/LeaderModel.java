// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.MembershipPlan;
import dev.stele.server.lifecycle.MembershipPlan.Intent;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MoveRules;
import dev.stele.server.lifecycle.RepairRules;
import dev.stele.server.port.Membership;
import dev.stele.server.port.RaftIds;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The leader's side of repairs and membership changes, by the product's {@link MembershipPlan}. */
final class LeaderModel {
  private final World world;
  private final RaftModel raft;
  private final int leader;

  LeaderModel(World world, int leader) {
    this.world = world;
    this.raft = new RaftModel(world);
    this.leader = leader;
  }

  private Config config() {
    return raft.config(leader);
  }

  private boolean isChanging() {
    Disk.Raft own = world.nodes[leader].raft();
    return own.commit() < own.log().length;
  }

  private Situation situation() {
    return situation(0, 0);
  }

  /** With a bit for each node that a mutant takes for silent, or for one with data. */
  private Situation situation(int silent, int presumedData) {
    int alive = 1 << leader;
    int withData = 1 << leader | presumedData;
    int behind = 0;
    for (int node = 0; node < world.nodes.length; node++) {
      if (raft.connects(leader, node)
          && world.nodes[node].disk().incarnation() == config().at(node).incarnation()) {
        alive |= 1 << node;
      }
      withData |= world.nodes[node].raft().commit() > 0 ? 1 << node : 0;
      behind |= world.nodes[node].log() == world.nodes[leader].log() ? 0 : 1 << node;
    }
    return world.model.situation(config(), leader, alive & ~silent, withData, behind);
  }

  Optional<String> objection(int node) {
    return RepairRules.objection(Config.id(node), situation(), isChanging()).map(why -> "needed");
  }

  /** Calls a member that does not answer Raft's requests. */
  void call(int node) {
    if (config().at(node).isListed() && world.nodes[leader].raft().commit() > 0) {
      boolean isNeeded = RepairRules.missingQuorum(Config.id(node), situation()).isPresent();
      new DriverModel(world, leader).call(node, Optional.of(isNeeded ? "needed" : ""));
      Disk.Raft own = world.nodes[leader].raft();
      Disk.Raft other = world.nodes[node].raft();
      if (config().at(node).incarnation() != 0
          && world.nodes[node].disk().incarnation() == 0
          && !isChanging()
          && other.group() == own.group()
          && !new DriverModel(world, node).awaitsEpoch()
          && (other.cluster() == 0 || other.cluster() == own.cluster())) {
        new DriverModel(world, node).report(new Event.Superseded(other.log() != null));
      }
    }
  }

  /** {@code MoveRecorder}. */
  void announced(int node) {
    Node mover = world.nodes[node];
    if (!isChanging()
        && !config().at(node).moved()
        && mover.log().history.equals(world.nodes[leader].log().history)) {
      MoveRules.Instance moved = mover.instance(node, true);
      Optional<MoveRules.Instance> atOld =
          Optional.of(moved).filter(it -> node == leader || world.finds(leader, node));
      if (MoveRules.objection(moved, atOld, mover.raft().commit(), situation()).isEmpty()) {
        raft.append(leader, config().moving(node));
      }
    }
  }

  private boolean has(OldBehavior mutant) {
    return world.model.scenario.behaviors().contains(mutant);
  }

  /** {@code Replacements}. */
  void claimed(int node) {
    Node member = world.nodes[node];
    if (has(OldBehavior.CLAIM_IS_IGNORED) || isChanging() || !config().at(node).isListed()) {
      return;
    }
    Situation now = situation(0, has(OldBehavior.CLAIM_NEEDS_NO_QUORUM_WITH_DATA) ? -1 : 0);
    int incarnation = member.disk().incarnation();
    if (RepairRules.objectionElsewhere(member.instance(node, true), Optional.empty(), now)
        .isPresent()) {
      return;
    }
    if (config().at(node).incarnation() == incarnation) {
      if (member.raft().group() == world.nodes[leader].raft().group()) {
        raft.append(leader, config().moving(node));
      }
    } else if (member.state().awaitsRepair()) {
      Membership.Repair repair = repair(node, incarnation);
      if (MembershipPlan.next(repair, Config.newAddress(node), now)
              instanceof MembershipPlan.Configure step
          && admits(node)) {
        noteExtension();
        Config.Role role = Config.Role.valueOf(now.intent(repair).name());
        Config next = config().changing(node, incarnation, role);
        boolean moves = step.learners().contains(Config.newAddress(node));
        raft.append(leader, moves ? next.moving(node) : next);
        new Rules(world).quorumHasData(leader);
      }
    }
  }

  /** Whether it would give the place of {@code node} to a process without data. */
  boolean acceptsDuplicate(int node) {
    Situation now = situation(has(OldBehavior.CLAIM_DISPLACES_A_LIVE_MEMBER) ? 1 << node : 0, 0);
    MoveRules.Instance duplicate =
        new MoveRules.Instance(RaftIds.of(Config.id(node), "other"), Config.newAddress(node), -1);
    return RepairRules.objectionElsewhere(duplicate, Optional.empty(), now).isEmpty();
  }

  boolean hasWork(int node) {
    return !isChanging() && needed(node) != null;
  }

  /** Takes the next step of the change that {@code node} needs. */
  void change(int node) {
    Membership.Change change = needed(node);
    Situation now = situation();
    MembershipPlan.Step step = MembershipPlan.next(change, now);
    if (step instanceof MembershipPlan.HandOver) {
      raft.transfer(leader);
    } else if (step instanceof MembershipPlan.Configure configure) {
      configure(node, configure, now.intent(change));
      if (isChanging() && configure.voters().size() < now.members().voters().size()) {
        new Rules(world).quorumHasData(leader);
      }
    } else if (step instanceof MembershipPlan.Finished
        || (step instanceof MembershipPlan.Refuse refuse && !refuse.mayPass())) {
      world.nodes[node] = world.nodes[node].with(world.nodes[node].around().with(Node.Wish.NONE));
    }
  }

  private Membership.@Nullable Change needed(int node) {
    Node member = world.nodes[node];
    Config.Place place = config().at(node);
    // A damaged node rejects an operator's calls.
    Node.Wish wish =
        world.nodes[leader].state().damage().isEmpty() ? member.around().wish() : Node.Wish.NONE;
    if (wish == Node.Wish.REMOVE) {
      return new Membership.Remove(Config.id(node));
    }
    boolean awaits = world.reaches(leader, node) && member.state().awaitsRepair();
    if (awaits && place.isListed() && place.incarnation() != member.disk().incarnation()) {
      return repair(node, member.disk().incarnation());
    }
    if (place.role() == Config.Role.RETURNING) {
      return repair(node, place.incarnation());
    }
    return wish == Node.Wish.ADD ? new Membership.Add(Config.address(node), false) : null;
  }

  private static Membership.Repair repair(int node, int incarnation) {
    return new Membership.Repair(
        Config.id(node), RaftIds.incarnation(Config.raftId(node, incarnation)));
  }

  private void configure(int node, MembershipPlan.Configure step, Intent intent) {
    if (step.newcomer().isPresent()) {
      if (world.finds(leader, node) && admits(node)) {
        noteExtension();
        boolean isUnmarked = intent == Intent.PROMOTING && world.nodes[leader].setup().isOld();
        if (isUnmarked) {
          world.note(Limit.OLD_RELEASE);
        }
        Config.Role role = isUnmarked ? Config.Role.STAYING : Config.Role.valueOf(intent.name());
        raft.append(leader, config().changing(node, world.nodes[node].disk().incarnation(), role));
      }
    } else if (step.voters().contains(Config.address(node))) {
      raft.append(
          leader, config().changing(node, config().at(node).incarnation(), Config.Role.VOTER));
    } else {
      raft.append(leader, config().changing(node, Config.NONE, Config.Role.REMOVED));
    }
  }

  private void noteExtension() {
    if (world.nodes[leader].log().history.cluster()
        != world.past.acknowledged().get(0).history.cluster()) {
      world.note(Limit.AMBIGUOUS_AGE);
    }
  }

  /** {@code JoinCheck}. The node must then answer Raft's requests before the change is appended. */
  private boolean admits(int node) {
    Disk.Raft own = world.nodes[leader].raft();
    Disk.Raft other = world.nodes[node].raft();
    if (!world.reachesOnceTold(leader, node)
        || !world.nodes[node].state().isNewcomer()
        || (other.cluster() != 0
            && (other.cluster() != own.cluster() || other.group() != own.group()))) {
      return false;
    }
    DriverModel driver = new DriverModel(world, node);
    if (other.group() != own.group()) {
      world.nodes[node] = world.nodes[node].with(new Disk.Raft(own.group(), null, 0, false));
      driver.report(new Event.Reopen());
    }
    if (situation().wasRemoved(Config.id(node))) {
      driver.report(new Event.InvitedBack());
      // It catches up before it is listed, and so passes its own removal.
      for (Event.Seat seat : List.of(Event.Seat.LEAVING, Event.Seat.REMOVED)) {
        driver.report(
            new Event.Observed(seat, Event.Contact.NONE, false, false, Optional.empty(), 0));
      }
      if (world.nodes[node].markers().belonging() == Belonging.REMOVED) {
        world.violate("a node that returns takes itself for removed");
      } else if (world.nodes[node].isOpen() && world.nodes[node].disk().incarnation() == 0) {
        world.violate("a removed id returns as its first incarnation");
      }
    } else if (!config().at(node).isListed()) {
      driver.report(new Event.Invited());
    }
    return world.nodes[node].isOpen() && world.nodes[node].state().usesRaft();
  }
}
