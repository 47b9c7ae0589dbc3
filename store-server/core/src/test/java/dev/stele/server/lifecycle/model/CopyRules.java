// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Testimony.Found;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What must hold in a {@link CopyWorld}. The only exemption is {@link Limit#UNWITNESSED_COPY}: a
 * quorum has a process of a cloned or reverted member, and no answer has warned that process.
 *
 * <ul>
 *   <li>A copy of an only voter is such a quorum by itself. Its own writes are exempt, but the
 *       cluster that has grown since, or that does not call it, must come to no harm.
 *   <li>Otherwise the history has forked. Only one rule remains: leaders that meet do not both
 *       continue.
 * </ul>
 */
final class CopyRules {
  /** After so many misses in a row, a peer has had time to be elected itself. */
  private static final int LASTING_MISSES = 4;

  final Set<Limit> used = EnumSet.noneOf(Limit.class);
  @Nullable String violation;

  private final CopyWorld world;
  private Log acknowledged;
  private boolean isForked;

  /** The highest term that has had a leader, and the log with which that one was elected. */
  private int latestTerm;

  private Log latestLog;

  /** By member: the logs that any of its processes has told a leader it had. */
  private final List<Set<Log>> stored;

  /** A bit for each member that has been cloned or reverted. */
  private int copied;

  CopyRules(CopyWorld world, Log first) {
    this.world = world;
    this.acknowledged = first;
    this.latestLog = first;
    this.latestTerm = CopyWorld.term(first);
    this.stored =
        IntStream.range(0, world.size).<Set<Log>>mapToObj(any -> new HashSet<>()).toList();
  }

  private void violate(String rule) {
    violation = violation == null ? rule : violation;
  }

  private void fork(String rule, boolean isUnwitnessed) {
    if (copied != 0 && isUnwitnessed) {
      used.add(Limit.UNWITNESSED_COPY);
      isForked = true;
    } else {
      violate(rule);
    }
  }

  void copied(Machine machine) {
    copied |= 1 << machine.member;
    machine.isCopy = true;
  }

  private boolean wasCopied(Machine machine) {
    return (copied >> machine.member & 1) != 0;
  }

  /** A question to {@code member} has ended, with the answer of {@code peer} if there is one. */
  void answered(Machine asker, int member, @Nullable Machine peer, Found found) {
    Answers answers = asker.answers;
    boolean isMiss = found == Found.NOBODY || found == Found.DROPPED;
    answers.misses[member] = isMiss ? answers.misses[member] + 1 : 0;
    answers.drops[member] = found == Found.DROPPED ? answers.drops[member] + 1 : 0;
    answers.twins = (answers.twins & ~(1 << member)) | (found == Found.TWIN ? 1 << member : 0);
    answers.unchecked &= ~(1 << member);
    answers.sharedSince[member] = 0;
    answers.hasAnswered[member] = peer != null;
    answers.logs[member] = peer == null ? null : peer.log;
    if (peer == null) {
      return;
    }
    answers.count[member]++;
    if (!Log.contains(peer.log, answers.committed[member])) {
      answers.committed[member] = null;
    }
    if (peer.lists(asker.member)) {
      told(asker, peer);
    } else {
      answers.unchecked |= 1 << member;
    }
  }

  /** A node that has caught up with a leader need not wait for the other peers. */
  void followed(Machine follower, Machine leader) {
    follower.answers.areComplete |=
        Log.contains(follower.log, leader.committed())
            && CopyWorld.term(follower.committed()) == leader.term;
  }

  private static void told(Machine machine, Machine peer) {
    // An only voter may itself be a copy.
    if (peer.voters() > 1) {
      Log before = machine.answers.committed[peer.member];
      machine.answers.committed[peer.member] = Log.longer(before, peer.committed());
      if (!peer.log.config.isJoint() && peer.commit >= peer.configIndex()) {
        machine.answers.sharedSince[peer.member] = peer.configIndex();
      }
    }
    machine.answers.reminded =
        Log.longer(machine.answers.reminded, peer.remembered[machine.member]);
    machine.reminded = Log.longer(machine.reminded, peer.remembered[machine.member]);
  }

  /** A peer now calls {@code clone} as its member. */
  void moved(Machine clone, boolean displacesOriginal) {
    clone.isAddressed = true;
    if (displacesOriginal) {
      violate("a copy displaces a running node");
    } else if (clone.isLone && hasOneVoter(acknowledged)) {
      fork("a copy of the only voter replaces it", true);
    }
  }

  private static boolean hasOneVoter(Log log) {
    return log.config.nodes(it -> it.role() == Config.Role.VOTER).size() == 1;
  }

  /** Whether {@code leader} is a copy of an only voter, beside a cluster that can do without it. */
  private boolean isLone(Machine leader, boolean conflicts) {
    if (leader.voters() == 1
        && wasCopied(leader)
        && (!leader.isAddressed || (conflicts && !hasOneVoter(acknowledged)))) {
      used.add(Limit.UNWITNESSED_COPY);
      leader.isLone = true;
    }
    return leader.isLone;
  }

  void elected(Machine leader, List<Machine> quorum) {
    boolean lacks = !Log.contains(leader.log, acknowledged);
    boolean conflicts = lacks || leader.term <= latestTerm;
    if (isForked || isLone(leader, conflicts)) {
      return;
    }
    if (!leader.isAddressed && leader.voters() > 2 && !seemsReal(leader.answers)) {
      violate("a clone that no peer calls is elected");
    } else if (conflicts) {
      fork(
          lacks ? "a leader lacks an acknowledged write" : "a term has two leaders",
          leader.voters() == 1 || quorum.stream().noneMatch(it -> isWarned(it, leader)));
    }
    latestTerm = leader.term;
    latestLog = leader.log;
  }

  private static boolean seemsReal(Answers answers) {
    return answers.twins == 0
        && (seemsCutOffFromSome(answers) || hasOnlySilence(answers) || hasSilentAddress(answers));
  }

  /** A real member gets these answers if one peer lags, and the others' calls to it are lost. */
  private static boolean seemsCutOffFromSome(Answers answers) {
    return answers.unchecked != 0
        && IntStream.of(answers.misses).allMatch(it -> it == 0 || it >= LASTING_MISSES);
  }

  /** A real member gets no more than this from peers that keep withholding their answers. */
  private static boolean hasOnlySilence(Answers answers) {
    return IntStream.of(answers.withheld).anyMatch(it -> it > 1)
        && IntStream.of(answers.misses).allMatch(it -> it == 0);
  }

  /** A real member gets these answers behind a firewall that drops calls. No call was refused. */
  private static boolean hasSilentAddress(Answers answers) {
    return IntStream.of(answers.drops).anyMatch(it -> it > 1)
        && IntStream.range(0, answers.drops.length)
            .allMatch(member -> answers.misses[member] == 0 || answers.drops[member] > 0);
  }

  /** Whether a peer has shown a term that {@code voter} once had committed, and now lacks. */
  private boolean hasLostTerm(Machine voter) {
    Log reminded = voter.answers.reminded;
    return Log.contains(acknowledged, reminded)
        && Stream.of(voter.answers.committed)
            .anyMatch(
                it -> Log.contains(reminded, it) && CopyWorld.term(it) > CopyWorld.term(voter.log));
  }

  /** Whether {@code voter} had a reason not to vote for {@code candidate}. */
  private boolean isWarned(Machine voter, Machine candidate) {
    if (!wasCopied(voter)) {
      return false;
    }
    boolean knowsItForgot =
        Log.contains(acknowledged, voter.reminded)
            && voter.length() < CopyRaft.length(voter.reminded);
    // If no voter has a better log, the write is lost in any case.
    boolean hasSeenAllLogs =
        IntStream.range(0, world.size)
            .filter(member -> member != voter.member && voter.countsVoteOf(member))
            .allMatch(member ->
                voter.answers.hasAnswered[member]
                    && CopyWorld.isUpToDate(candidate.log, voter.answers.logs[member]));
    return !voter.answers.areComplete
        || wasToldOfWriteMissingAt(voter, candidate)
        || (voter != candidate && hasJustSeenBetterLog(voter, candidate))
        || ((knowsItForgot || hasLostTerm(voter)) && !hasSeenAllLogs);
  }

  /** Whether another voter has not had the time to be elected with its better log. */
  private boolean hasJustSeenBetterLog(Machine voter, Machine candidate) {
    Answers answers = voter.answers;
    return IntStream.range(0, world.size)
        .filter(member -> voter.countsVoteOf(member) && answers.count[member] <= 2)
        .anyMatch(member -> !CopyWorld.isUpToDate(candidate.log, answers.logs[member]));
  }

  private boolean wasToldOfWriteMissingAt(Machine machine, Machine leader) {
    for (Log told : machine.answers.committed) {
      if (Log.contains(acknowledged, told) && !CopyWorld.isUpToDate(leader.log, told)) {
        return true;
      }
    }
    return false;
  }

  /** An append is about to arrive. An only voter relies on the receiver's latest answer. */
  void calls(Machine leader, Machine follower) {
    if (isForked || !leader.isLone || follower.isLone) {
      return;
    }
    Log answer = leader.answers.logs[follower.member];
    boolean seemsToLag =
        answer != null
            && seemsToContain(leader.log, answer)
            && leader.answers.sharedSince[follower.member] < leader.configIndex();
    // A crash can also lose the entry that begins a promotion, which is sent before it is synced.
    if (follower.log == null
        || wasCopied(follower)
        || (answer != null && answer != follower.log)
        || seemsToLag
        || (follower.log.config.isJoint() && seemsToContain(leader.log, follower.committed()))) {
      fork("a copy of an only voter calls a member", true);
    }
  }

  /** Entries of two leaders in one term look alike. */
  private static boolean seemsToContain(Log log, Log other) {
    return log.length >= other.length
        && CopyWorld.term(Log.prefix(log, other.length)) == CopyWorld.term(other);
  }

  /** {@code follower} is about to tell {@code leader} that it has so many of its entries. */
  void stores(Machine follower, Machine leader, int length) {
    if (isForked) {
      return;
    }
    if (leader.isLone && !follower.isLone) {
      violate("a member follows a copy of an only voter");
    } else if (wasCopied(follower) && wasToldOfWriteMissingAt(follower, leader)) {
      leader.hasWarnedFollower = true;
    }
    if (length > 0) {
      stored.get(follower.member).add(Log.prefix(leader.log, length));
    }
  }

  void committed(Machine leader) {
    Log log = leader.committed();
    if (isForked || Log.contains(acknowledged, log)) {
      return;
    }
    boolean conflicts =
        !Log.contains(log, acknowledged)
            || (leader.term < latestTerm && !Log.contains(latestLog, log));
    if (isLone(leader, conflicts)) {
      return;
    }
    if (conflicts) {
      fork("two leaders acknowledge writes", !leader.hasWarnedFollower);
    }
    acknowledged = log;
    stored.get(leader.member).add(log);
  }

  /** Reports {@code damage} to the machine's state machine. */
  void quarantine(Machine machine, Damage damage) {
    boolean isMember =
        machine.isSpare
            ? world.addresses[machine.member] == machine
            : !world.spare(machine.member).isAddressed;
    boolean ledAlone = machine.isLone || (machine.isCopy && machine.voters() == 1);
    machine.report(damage);
    if (!isForked && isMember && !ledAlone && !machine.takesPart()) {
      violate(
          machine.isCopy
              ? "a reverted node that could catch up is quarantined"
              : "a real member is quarantined");
    }
  }

  /** No message has been lost for a long time. */
  void atEnd() {
    List<Machine> leaders = world.machines.stream().filter(Machine::leads).toList();
    // An intact quorum needs no answers to elect a leader. All other repairs do.
    boolean allAnswer = world.machines.stream().noneMatch(it -> it.takesPart() && it.withholds);
    for (Machine one : leaders) {
      if (allAnswer && leaders.stream().anyMatch(other -> other != one && meets(one, other))) {
        violate("two leaders that are in contact keep serving");
      }
    }
    if (!isForked && leaders.isEmpty() && running().anyMatch(this::canLeadWithoutAddress)) {
      violate("a silent address prevents an election");
    }
    if (isForked || !(isQuorum(this::isIntact) || (allAnswer && allVotersArePresent()))) {
      return;
    }
    Machine leader = leaders.stream().filter(it -> it.log == acknowledged).findAny().orElse(null);
    if (leader == null) {
      violate("writes do not resume");
    } else if (allAnswer) {
      requireRepairs(leader);
    }
  }

  /** Whether Raft alone would elect {@code machine}, although all calls to it are dropped. */
  private boolean canLeadWithoutAddress(Machine machine) {
    int own = machine.member;
    return !wasCopied(machine)
        && world.dropsCalls[own]
        && machine.countsVoteOf(own)
        && running().noneMatch(it -> world.callee(it, own) != null)
        && running().allMatch(it -> CopyWorld.isUpToDate(machine.log, it.log))
        && isQuorum(member -> member == own || isIntact(member));
  }

  private void requireRepairs(Machine leader) {
    if (leader.voters() > 2
        && running().noneMatch(it -> world.addressed(it, leader.member) == leader)) {
      violate("a leader that no member reaches does not give way");
    } else if (IntStream.range(0, world.size)
        .anyMatch(it -> leader.lists(it) && present(it) != null && present(it).log != leader.log)) {
      violate("a member does not catch up");
    } else if (running().anyMatch(it -> isEvidentClone(it, leader))) {
      violate("a clone keeps running beside its original");
    }
  }

  /** Whether each voter that the machine knows follows {@code leader}, and calls the original. */
  private boolean isEvidentClone(Machine machine, Machine leader) {
    Machine original = present(machine.member);
    return !machine.isAddressed
        && machine.voters() > 1
        && original != null
        && original.log == leader.log
        && IntStream.range(0, world.size)
            .filter(member -> member != machine.member && machine.countsVoteOf(member))
            .mapToObj(member -> world.callee(machine, member))
            .allMatch(voter -> voter != null && voter.log == leader.log);
  }

  /** Whether {@code one} calls {@code other}, or a node that follows it. */
  private boolean meets(Machine one, Machine other) {
    for (int member = 0; member < world.size; member++) {
      Machine callee = member != one.member && one.lists(member) ? world.callee(one, member) : null;
      boolean followsOther = callee != null && callee.log == other.log;
      if (callee == other || (!isForked && followsOther && !seemsToContain(one.log, other.log))) {
        return true;
      }
    }
    return false;
  }

  private Stream<Machine> running() {
    return world.machines.stream().filter(it -> it.takesPart() && !it.isLone);
  }

  /** The running machine that all running nodes take for {@code member}. */
  private @Nullable Machine present(int member) {
    return running()
        .filter(it -> it.member == member && it.isAddressed)
        .filter(it ->
            running()
                .allMatch(peer -> peer.member == member || world.addressed(peer, member) == it))
        .findAny()
        .orElse(null);
  }

  /** Whether the member is present, with each write that it has helped to acknowledge. */
  private boolean isIntact(int member) {
    Machine machine = present(member);
    return machine != null
        && stored.get(member).stream()
            .allMatch(log -> Log.contains(machine.log, Log.common(log, acknowledged)));
  }

  /** Then reverted voters can elect one that has every acknowledged write. */
  private boolean allVotersArePresent() {
    List<Machine> voters =
        configs()
            .flatMap(config -> config.nodes(it -> it.role() == Config.Role.VOTER).stream())
            .map(this::present)
            .toList();
    return voters.stream().allMatch(it -> it != null && it.log != null)
        && voters.stream()
            .anyMatch(it -> it.countsVoteOf(it.member) && Log.contains(it.log, acknowledged));
  }

  private boolean isQuorum(IntPredicate counts) {
    return configs().allMatch(config -> CopyWorld.isQuorum(config, counts));
  }

  /** The committed configuration, and those that may follow it. */
  private Stream<Config> configs() {
    return Stream.concat(
            Stream.of(acknowledged),
            running().map(it -> it.log).filter(log -> Log.contains(log, acknowledged)))
        .map(log -> log.config)
        .distinct();
  }
}
