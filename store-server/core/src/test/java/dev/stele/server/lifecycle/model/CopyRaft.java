// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.MoveRules;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Raft with terms, as Ratis and the transport run it. An election with its pre-vote is one step,
 * and so is an append with its response. {@link CopyEvidence} has every decision about copies.
 */
record CopyRaft(CopyWorld world) {
  /** Whether {@code candidate} has won with the votes of the members that it {@code reaches}. */
  boolean elect(Machine candidate, IntPredicate reaches) {
    if (!candidate.takesPart()
        || candidate.leads()
        || !candidate.countsVoteOf(candidate.member)
        || !world.evidence.mayCampaign(candidate)) {
      return false;
    }
    candidate.leader = Config.NONE;
    List<Machine> quorum = new ArrayList<>(List.of(candidate));
    for (int member = 0; member < world.size; member++) {
      Machine voter = world.callee(candidate, member);
      if (member != candidate.member
          && voter != null
          && candidate.countsVoteOf(member)
          && reaches.test(member)
          && world.evidence.admitsVote(voter, candidate)) {
        candidate.enterTerm(voter.term);
        if (voter.log != null && CopyWorld.isUpToDate(candidate.log, voter.log)) {
          quorum.add(voter);
        }
      }
    }
    if (!CopyWorld.isQuorum(
        candidate.log.config, member -> quorum.stream().anyMatch(it -> it.member == member))) {
      return false;
    }
    int term = candidate.term + 1;
    quorum.forEach(voter -> voter.enterTerm(term));
    candidate.leader = candidate.member;
    world.machines.stream().filter(it -> it.caller == candidate).forEach(it -> it.caller = null);
    Arrays.fill(candidate.matched, 0);
    candidate.hasWarnedFollower = false;
    world.rules.elected(candidate, quorum);
    write(candidate, candidate.log.config);
    world.evidence.maintain(candidate);
    return true;
  }

  void write(Machine leader, Config config) {
    world.append(leader, config);
    commit(leader);
  }

  /**
   * @param hasEntries false for a heartbeat
   * @return whether a quorum has accepted the leader
   */
  boolean replicate(Machine leader, IntPredicate reaches, boolean hasEntries) {
    boolean[] follows = new boolean[world.size];
    follows[leader.member] = true;
    for (int member = 0; member < world.size && leader.leads(); member++) {
      Machine follower = world.callee(leader, member);
      if (member != leader.member
          && follower != null
          && leader.lists(member)
          && reaches.test(member)
          && accepts(follower, leader)) {
        follows[member] = true;
        store(follower, leader, hasEntries);
        commit(leader);
      }
    }
    return leader.leads() && CopyWorld.isQuorum(leader.log.config, member -> follows[member]);
  }

  private boolean accepts(Machine follower, Machine leader) {
    if (!world.evidence.admitsAppend(follower, leader)) {
      return false;
    }
    if (follower.term > leader.term) {
      leader.enterTerm(follower.term);
      return false;
    }
    // HistoryGuard sees only terms and indexes.
    Log applied = follower.committed();
    if (applied != null && conflicts(leader.log, applied)) {
      world.rules.quarantine(follower, Model.AHEAD);
      return false;
    }
    if (!world.evidence.follows(follower, leader)) {
      return false;
    }
    follower.enterTerm(leader.term);
    if (follower.leader != Config.NONE && follower.leader != leader.member) {
      return false;
    }
    follower.leader = leader.member;
    follower.caller = leader;
    return true;
  }

  private static boolean conflicts(Log log, Log applied) {
    int term = CopyWorld.term(Log.prefix(log, applied.length));
    return log.length >= applied.length
        ? term != CopyWorld.term(applied)
        : term > CopyWorld.term(applied);
  }

  private void store(Machine follower, Machine leader, boolean hasEntries) {
    // A learner gets an entry only once the voters have it.
    Log sent = leader.countsVoteOf(follower.member) ? leader.log : leader.committed();
    Log next = hasEntries && !Log.contains(follower.log, sent) ? sent : follower.log;
    int common = length(Log.common(next, sent));
    world.rules.stores(follower, leader, common);
    follower.log = next;
    follower.commit =
        Math.min(follower.length(), Math.max(follower.commit, Math.min(common, leader.commit)));
    leader.matched[follower.member] = Math.max(leader.matched[follower.member], common);
    remember(leader, leader.member, leader.committed());
    for (int member = 0; member < world.size; member++) {
      remember(follower, member, leader.remembered[member]);
    }
    remember(leader, follower.member, follower.committed());
    world.evidence.maintain(follower);
  }

  private static void remember(Machine machine, int member, @Nullable Log committed) {
    machine.remembered[member] = Log.longer(machine.remembered[member], committed);
  }

  static int length(@Nullable Log log) {
    return log == null ? 0 : log.length;
  }

  private void commit(Machine leader) {
    leader.matched[leader.member] = leader.length();
    for (Log entry = leader.log;
        entry.length > leader.commit && CopyWorld.term(entry) == leader.term;
        entry = entry.previous) {
      int length = entry.length;
      if (CopyWorld.isQuorum(leader.log.config, member -> leader.matched[member] >= length)) {
        leader.commit = length;
        world.rules.committed(leader);
      }
    }
    if (leader.log.config.isJoint() && leader.commit >= leader.log.configIndex) {
      write(leader, leader.log.config.settled());
    }
  }

  /** Transfers leadership to a voter that has the whole log, if one can win. */
  void transfer(Machine leader, IntPredicate reaches) {
    for (int member = 0; member < world.size && leader.leads(); member++) {
      Machine next = world.callee(leader, member);
      if (member != leader.member && next != null && next.log == leader.log) {
        boolean unused = elect(next, reaches);
      }
    }
  }

  /** Adds the next member as a learner, or promotes the learner once it has caught up. */
  void grow(Machine leader) {
    Config config = leader.log.config;
    int next = leader.voters();
    if (next == world.size || leader.commit < leader.length()) {
      return;
    }
    Machine newcomer = world.callee(leader, next);
    if (leader.lists(next)) {
      if (leader.matched[next] == leader.length()) {
        write(leader, config.changing(next, 0, Config.Role.VOTER));
      }
    } else if (!leader.isLone && newcomer != null && newcomer.log == null) {
      // It catches up before it is listed.
      newcomer.enterTerm(leader.term);
      store(newcomer, leader, true);
      write(leader, config.changing(next, 0, Config.Role.PROMOTING));
    }
  }

  /** {@code MoveRecorder}, for a clone whose own settings have its address. */
  void announce(Machine leader, Machine clone) {
    int member = clone.member;
    Config config = leader.log.config;
    if (!clone.takesPart()
        || clone.log == null
        || !leader.lists(member)
        || config.at(member).moved()
        || world.addresses[member] == clone
        || leader.commit < leader.length()) {
      return;
    }
    Optional<MoveRules.Instance> atOld =
        Optional.ofNullable(member == leader.member ? leader : world.callee(leader, member))
            .map(CopyRaft::instance);
    int alive = 0;
    for (int other = 0; other < world.size; other++) {
      alive |= other == leader.member || world.callee(leader, other) != null ? 1 << other : 0;
    }
    if (MoveRules.objection(
            instance(clone),
            atOld,
            length(leader.remembered[member]),
            config.situation(leader.member, alive, alive, 0))
        .isEmpty()) {
      world.rules.moved(clone, atOld.filter(it -> !it.equals(instance(clone))).isPresent());
      write(leader, config.moving(member));
    }
  }

  private static MoveRules.Instance instance(Machine machine) {
    return new MoveRules.Instance(
        Config.raftId(machine.member, 0),
        machine.isSpare ? Config.newAddress(machine.member) : Config.address(machine.member),
        machine.length());
  }
}
