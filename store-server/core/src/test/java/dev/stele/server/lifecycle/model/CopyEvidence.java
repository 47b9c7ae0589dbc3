// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.Testimony;
import dev.stele.server.lifecycle.Testimony.Found;
import dev.stele.server.port.LogPosition;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Feeds the product's {@link Evidence} and obeys it, as {@code Inquiry} and {@code CopyGuard} do.
 */
record CopyEvidence(CopyWorld world) {
  private static final List<String> IDS = List.of("n0", "n1", "n2", "n3", "n4");

  /** Between two questions. */
  private static final long PERIOD_MILLIS = 2_000;

  private boolean has(CopyMutant mutant) {
    return world.mutant == mutant;
  }

  private static LogPosition position(@Nullable Log log) {
    return log == null ? LogPosition.NONE : new LogPosition(CopyWorld.term(log), log.length);
  }

  private static long index(@Nullable Log log) {
    return position(log).index();
  }

  private Evidence.Own own(Machine machine) {
    List<String> voters = new ArrayList<>(world.size);
    for (int member = 0; member < world.size; member++) {
      if (machine.countsVoteOf(member)) {
        voters.add(IDS.get(member));
      }
    }
    Log log = machine.log;
    return new Evidence.Own(
        IDS.get(machine.member),
        voters,
        has(CopyMutant.ONLY_VOTER_COMPARES_ONLY_TERMS) ? Long.MAX_VALUE : machine.configIndex(),
        machine.leads(),
        position(log),
        index -> index > index(log) ? 0 : CopyWorld.term(Log.prefix(log, (int) index)));
  }

  /** Whether a node keeps asking. */
  boolean asks(Machine machine, boolean follows) {
    return !follows || machine.evidence.isInDoubt(own(machine));
  }

  /**
   * Asks each peer.
   *
   * @param callsBack false if the peers' calls to the member's address are refused or dropped
   */
  void ask(Machine asker, IntPredicate reaches, boolean callsBack) {
    Evidence.Own own = own(asker);
    for (int member = 0; member < world.size; member++) {
      if (member != asker.member && asker.lists(member)) {
        Machine peer = reaches.test(member) ? world.callee(asker, member) : null;
        boolean withholds = peer != null && peer.withholds;
        // An empty node has no cluster id, so its answer does not count.
        peer = peer == null || peer.log == null || withholds ? null : peer;
        Testimony testimony = peer == null ? silence(withholds) : testimony(peer, asker, callsBack);
        asker.answers.withheld[member] = withholds ? asker.answers.withheld[member] + 1 : 0;
        asker.evidence = asker.evidence.answered(own, IDS.get(member), testimony, PERIOD_MILLIS);
        if (testimony.found() == Found.UNCHECKED
            && has(CopyMutant.UNCHECKED_ADDRESS_COUNTS_AS_REACHED)) {
          asker.evidence = asker.evidence.called();
        }
        Found found = testimony.found();
        boolean isMiss = found == Found.NOBODY || found == Found.DROPPED;
        world.rules.answered(asker, member, peer, isMiss ? miss(asker) : found);
      }
    }
    asker.evidence = asker.evidence.asked();
    asker.answers.areComplete = true;
    maintain(asker);
  }

  private Testimony silence(boolean isWithheld) {
    return (isWithheld && !has(CopyMutant.SILENCE_PREVENTS_A_CAMPAIGN))
            || has(CopyMutant.ABSENT_PEER_IS_NOT_ASKED_AGAIN)
        ? Testimony.WITHHELD
        : Testimony.SILENCE;
  }

  /** What a node does several times a second. */
  void maintain(Machine machine) {
    Evidence.Own own = own(machine);
    if (!machine.evidence.heard().keySet().stream().map(IDS::indexOf).allMatch(machine::lists)) {
      machine.evidence =
          machine.evidence.among(
              IDS.stream()
                  .limit(world.size)
                  .filter(id -> machine.lists(IDS.indexOf(id)))
                  .collect(Collectors.toSet()));
    }
    machine.saved =
        machine
            .evidence
            .lacked(own)
            .filter(any -> !has(CopyMutant.EVIDENCE_IS_NOT_SAVED))
            .orElse(LogPosition.NONE);
    if (!has(CopyMutant.CLONE_KEEPS_RUNNING)) {
      machine.evidence.damage(own).ifPresent(damage -> world.rules.quarantine(machine, damage));
    }
  }

  private Testimony testimony(Machine peer, Machine asker, boolean callsBack) {
    Optional<LogPosition> last = Optional.of(position(peer.log));
    int voters = peer.log.config.isJoint() ? 0 : peer.voters();
    if (!peer.lists(asker.member)) {
      return new Testimony(
          last, LogPosition.NONE, LogPosition.NONE, 0, 0, Found.UNCHECKED, LogPosition.NONE);
    }
    Machine found = callsBack ? world.callee(peer, asker.member) : null;
    Machine clone = world.spare(asker.member);
    if (has(CopyMutant.ORIGINAL_YIELDS_TO_ITS_CLONE) && clone.takesPart()) {
      found = clone;
    }
    // A peer knows only the index, unless it has committed that itself.
    long remembered = index(peer.remembered[asker.member]);
    long term = remembered > peer.commit ? 0 : own(peer).termAt().applyAsLong(remembered);
    if (has(CopyMutant.STALE_ENTRIES_HIDE_A_REVERT) && term == 0 && remembered <= asker.length()) {
      remembered = -1;
    }
    return new Testimony(
        last,
        position(peer.committed()),
        new LogPosition(term, remembered),
        voters,
        peer.commit >= peer.configIndex() ? peer.configIndex() : 0,
        found(peer, asker, found),
        position(found == null ? null : found.log));
  }

  private Found found(Machine peer, Machine asker, @Nullable Machine found) {
    if (found == asker) {
      return Found.SELF;
    }
    // The asker's settings and log agree on its address, but the peer has another one.
    boolean hasMoved = asker.log.config.at(asker.member).moved();
    boolean missedMove =
        (asker.isSpare || !hasMoved)
            && hasMoved != world.listsSpare(peer, asker.member)
            && peer.length() < asker.configIndex();
    return missedMove ? Found.UNCHECKED : found == null ? reportedMiss(asker) : Found.TWIN;
  }

  private Found miss(Machine asker) {
    return world.dropsCalls[asker.member] ? Found.DROPPED : Found.NOBODY;
  }

  private Found reportedMiss(Machine asker) {
    if (has(CopyMutant.SILENT_ADDRESS_PREVENTS_A_CAMPAIGN)) {
      return Found.NOBODY;
    }
    return has(CopyMutant.REFUSAL_COUNTS_AS_SILENCE) ? Found.DROPPED : miss(asker);
  }

  boolean mayCampaign(Machine machine) {
    Evidence.Own own = own(machine);
    Evidence known = machine.evidence;
    if (has(CopyMutant.LAGGING_NODE_CAMPAIGNS)) {
      return known.hasAsked() && known.isReached() && known.twinWitness().isEmpty();
    }
    if (has(CopyMutant.CLONE_CAMPAIGNS)) {
      return known.objectionToVote(own, own.last()).isEmpty();
    }
    // Ratis elects an only voter without a request that the transport could refuse.
    return machine.voters() == 1 || known.mayCampaign(own);
  }

  boolean admitsVote(Machine voter, Machine candidate) {
    voter.evidence = voter.evidence.called();
    Evidence known = voter.evidence;
    if (has(CopyMutant.NODE_VOTES_BEFORE_IT_ASKS)) {
      known = known.asked();
    }
    if (has(CopyMutant.LAGGING_NODE_VOTES)) {
      return known.hasAsked();
    }
    Evidence.Own own = own(voter);
    LogPosition last = position(candidate.log);
    return known.objectionToVote(own, last).isEmpty()
        && (known.preferredVoter(own, last).isEmpty()
            || has(CopyMutant.BETTER_LOG_HAS_NO_PRECEDENCE));
  }

  boolean admitsAppend(Machine follower, Machine leader) {
    // An empty node is repaired as a new incarnation, which gets the log before it is listed.
    if (follower.log != null
        && !leader.evidence.mayAppend(own(leader), IDS.get(follower.member))
        && !has(CopyMutant.ONLY_VOTER_CALLS_ANYONE)) {
      return false;
    }
    world.rules.calls(leader, follower);
    follower.evidence = follower.evidence.called();
    if (CopyWorld.term(follower.committed()) == leader.term
        && follower.term == leader.term
        && follower.leader != Config.NONE
        && follower.leader != leader.member) {
      rival(follower, leader).ifPresent(damage -> world.rules.quarantine(follower, damage));
      return false;
    }
    return !(has(CopyMutant.REVERTED_FOLLOWER_IS_REFUSED)
        && follower.evidence.isReverted(own(follower)));
  }

  private Optional<Damage> rival(Machine receiver, Machine sender) {
    return receiver.leads() && !has(CopyMutant.RIVAL_IS_IGNORED)
        ? Evidence.rival(
            IDS.get(sender.member),
            index(sender.committed()),
            index(receiver.remembered[sender.member]),
            receiver.commit)
        : Optional.empty();
  }

  /** Whether the node accepts a leader that its own term and log allow. */
  boolean follows(Machine follower, Machine leader) {
    if (follower.evidence.isDeposed(leader.term) && !has(CopyMutant.DEPOSED_LEADER_IS_FOLLOWED)) {
      return false;
    }
    boolean isCaughtUp =
        (CopyWorld.term(follower.committed()) == leader.term && follower.commit >= leader.commit)
            || has(CopyMutant.HEARTBEAT_REPLACES_ANSWERS);
    long remembered = Math.min(leader.commit, index(leader.remembered[follower.member]));
    follower.evidence = follower.evidence.followed(isCaughtUp, remembered);
    world.rules.followed(follower, leader);
    return true;
  }

  boolean givesWay(Machine leader) {
    return leader.evidence.givesWay(own(leader)) && !has(CopyMutant.UNREACHABLE_LEADER_STAYS);
  }
}
