// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.lifecycle.Testimony.Found;
import dev.stele.server.port.LogPosition;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * What a process has learned from its peers about whether it is the member that they know, and what
 * follows for elections (decision 078). A clone or a reverted disk has a member's id, so only the
 * peers can tell.
 *
 * @param hasAsked whether each peer has had its chance to answer since the process started
 * @param isReached whether a peer has reached this process at the member's recorded address
 * @param acknowledged the last committed entry that a peer remembers this member storing. It is
 *     saved while the log lacks it
 * @param heard by node id
 */
public record Evidence(
    boolean hasAsked, boolean isReached, LogPosition acknowledged, SortedMap<String, Heard> heard) {

  /** A leader gives way once a quorum has failed to reach it for this long. */
  public static final long UNREACHABLE_MILLIS = 6_000;

  /** A process stops waiting for an answer that a peer has withheld for this long. */
  public static final long WITHHELD_MILLIS = 2_000;

  /** A process campaigns once a peer's calls to its address have been dropped for this long. */
  public static final long DROPPED_MILLIS = 2_000;

  /** A voter with a better log has precedence for this long after its first answer. */
  public static final long PRECEDENCE_MILLIS = 3_000;

  /**
   * A peer's latest testimony.
   *
   * @param committed the last entry that it has called committed, unless it has since lost that
   * @param missedMillis for how long its calls to this node's address have been refused or dropped
   * @param unchangedMillis for how long {@link Testimony#found} has been the same
   * @param shownMillis for how long in all it has shown its log
   */
  public record Heard(
      Testimony testimony,
      LogPosition committed,
      long missedMillis,
      long unchangedMillis,
      long shownMillis) {
    private static final Heard NOTHING = new Heard(Testimony.SILENCE, LogPosition.NONE, 0, 0, 0);

    private static boolean isMiss(Testimony testimony) {
      return testimony.found() == Found.NOBODY || testimony.found() == Found.DROPPED;
    }

    private boolean misses() {
      return isMiss(testimony);
    }

    private Heard then(Testimony next, long elapsedMillis) {
      // A peer forgets its commit index when it restarts.
      boolean isKept = next.last().map(last -> reaches(last, committed)).orElse(true);
      // An only voter may be a reverted first member, whose entries no other voter has.
      LogPosition stated = next.voters() == 1 ? LogPosition.NONE : next.committed();
      boolean missesAgain = isMiss(next) && misses();
      boolean isUnchanged = next.found() == testimony.found();
      boolean showsAgain = next.last().isPresent() && testimony.last().isPresent();
      // One pause of this process must not suffice.
      long step = Math.min(elapsedMillis, UNREACHABLE_MILLIS / 2);
      return new Heard(
          next,
          isKept ? later(committed, stated) : stated,
          missesAgain ? Math.min(missedMillis + step, UNREACHABLE_MILLIS) : 0,
          isUnchanged ? Math.min(unchangedMillis + step, UNREACHABLE_MILLIS) : 0,
          Math.min(shownMillis + (showsAgain ? elapsedMillis : 0), PRECEDENCE_MILLIS));
    }
  }

  /**
   * This node's Raft, sampled after the answers arrived.
   *
   * @param voters the ids of both halves of its latest configuration
   * @param configuration the index of that configuration, which each new leader writes again
   * @param last of its log or snapshot
   * @param termAt the term of the entry at an index; 0 if the log does not have it
   */
  public record Own(
      String id,
      List<String> voters,
      long configuration,
      boolean leads,
      LogPosition last,
      LongUnaryOperator termAt) {
    Stream<String> otherVoters() {
      return voters.stream().filter(voter -> !voter.equals(id));
    }
  }

  /** For a process that has just started. */
  public static Evidence initial(LogPosition saved) {
    return new Evidence(false, false, saved, Collections.emptySortedMap());
  }

  /**
   * A question to {@code peer} has ended, with {@link Testimony#SILENCE} if it failed.
   *
   * @param elapsedMillis since the previous one ended
   */
  public Evidence answered(Own own, String peer, Testimony testimony, long elapsedMillis) {
    Evidence next =
        new Evidence(
            hasAsked,
            isReached || testimony.found() == Found.SELF,
            later(acknowledged, testimony.acknowledged()),
            with(peer, heard.getOrDefault(peer, Heard.NOTHING).then(testimony, elapsedMillis)));
    return next.isUnreachable(own)
        ? new Evidence(hasAsked, false, next.acknowledged, next.heard)
        : next;
  }

  /** The first question to each peer has ended, or has had enough time. */
  public Evidence asked() {
    return new Evidence(true, isReached, acknowledged, heard);
  }

  /** A peer's Raft request has arrived, so the recorded address leads to this process. */
  public Evidence called() {
    return new Evidence(hasAsked, true, acknowledged, heard);
  }

  /**
   * A leader has sent its commit indexes.
   *
   * @param isCaughtUp whether this node has committed all that the leader has. It then need not
   *     wait for the other peers
   * @param remembered the index that the leader knows this member to have committed
   */
  public Evidence followed(boolean isCaughtUp, long remembered) {
    return new Evidence(
        hasAsked || isCaughtUp, true, later(acknowledged, new LogPosition(0, remembered)), heard);
  }

  /** Forgets the peers that are no longer members. */
  public Evidence among(Set<String> members) {
    if (members.containsAll(heard.keySet())) {
      return this;
    }
    SortedMap<String, Heard> kept = new TreeMap<>(heard);
    kept.keySet().retainAll(members);
    return new Evidence(hasAsked, isReached, acknowledged, Collections.unmodifiableSortedMap(kept));
  }

  /** Whether the log lacks an entry that this member has acknowledged. */
  public boolean isReverted(Own own) {
    return lacked(own).isPresent();
  }

  /** An entry that this member has acknowledged, and that the log lacks. */
  public Optional<LogPosition> lacked(Own own) {
    if (!reaches(own.last(), acknowledged)) {
      return Optional.of(acknowledged);
    }
    // Stale entries can reach an index without a term. The member also had all commits before it.
    Optional<LogPosition> lacked = Optional.empty();
    for (Heard peer : heard.values()) {
      LogPosition entry = peer.committed();
      if (acknowledged.term() == 0
          && entry.index() <= acknowledged.index()
          && !reaches(own.last(), entry)) {
        lacked = Optional.of(later(lacked.orElse(entry), entry));
      }
    }
    return lacked;
  }

  /**
   * Why this node does not vote for a log that ends at {@code candidate}.
   *
   * <p>A reverted node does not know all that it has forgotten. But a committed entry that still
   * exists anywhere is in the most up-to-date log of all voters, so it may vote for that one.
   */
  public Optional<String> objectionToVote(Own own, LogPosition candidate) {
    if (!hasAsked) {
      return Optional.of("this node has just started, and has not asked its peers yet");
    }
    for (Map.Entry<String, Heard> peer : heard.entrySet()) {
      LogPosition committed = peer.getValue().committed();
      if (!reaches(candidate, committed)) {
        return Optional.of(
            "the candidate lacks entry " + committed.index() + " of " + peer.getKey());
      }
    }
    Predicate<Testimony> isNotAhead =
        it -> it.last().filter(last -> reaches(candidate, last)).isPresent();
    return isReverted(own) && !own.otherVoters().map(this::testimony).allMatch(isNotAhead)
        ? Optional.of("this node lacks entries that it has acknowledged")
        : Optional.empty();
  }

  /**
   * A voter whose log is better than {@code candidate}, and that should be elected first. A peer
   * that has restarted no longer knows what is committed, so only its log hints at a revert.
   */
  public Optional<String> preferredVoter(Own own, LogPosition candidate) {
    return own.otherVoters()
        .filter(id -> heard.getOrDefault(id, Heard.NOTHING).shownMillis() < PRECEDENCE_MILLIS)
        .filter(id -> testimony(id).last().filter(last -> !reaches(candidate, last)).isPresent())
        .findFirst();
  }

  /** Of two voters, neither can be elected without the other, which then has to take any leader. */
  public boolean mayCampaign(Own own) {
    return (isReached || own.voters().size() <= 2 || hasWaited(own))
        && twinWitness().isEmpty()
        && objectionToVote(own, own.last()).isEmpty();
  }

  /**
   * An address that leads neither a peer nor this process to this process is evidence of a clone. A
   * silent peer or a broken link is not, so it only delays the campaign. A peer that does not
   * respond at all cannot vote, and gets the question first when it returns.
   */
  private boolean hasWaited(Own own) {
    if (anyFinds(Found.NOBODY, 0)) {
      return isPresumedReachable(own);
    }
    if (anyFinds(Found.DROPPED, 0)) {
      return !givesOthersTime(own);
    }
    return isPresumedReachable(own) || anyFinds(Found.WITHHELD, WITHHELD_MILLIS);
  }

  /**
   * A peer that cannot check the address may need this node as its leader. If another finds nobody
   * there, that peer's link may be at fault, so the others only get time to elect one of their own.
   */
  private boolean isPresumedReachable(Own own) {
    return anyFinds(Found.UNCHECKED, 0)
        && heard.values().stream()
            .noneMatch(it -> it.misses() && it.missedMillis() < UNREACHABLE_MILLIS)
        && !isUnreachable(own);
  }

  /**
   * Whether calls to this member's address have only just begun to be dropped. The other voters get
   * time to elect a leader that they can call. They get twice as long if they are a quorum by
   * themselves.
   */
  public boolean givesOthersTime(Own own) {
    long millis = isQuorumOfOthers(own, Heard::misses) ? 2 * DROPPED_MILLIS : DROPPED_MILLIS;
    return anyFinds(Found.DROPPED, 0) && !anyFinds(Found.DROPPED, millis);
  }

  private boolean anyFinds(Found found, long forMillis) {
    return heard.values().stream()
        .anyMatch(it -> it.testimony().found() == found && it.unchangedMillis() >= forMillis);
  }

  /**
   * Whether this node, if it leads, may begin to send its log to a member. An only voter is elected
   * without asking, and a conflict with its log would stop the receiver.
   */
  public boolean mayAppend(Own own, String member) {
    Found found = testimony(member).found();
    return own.otherVoters().findAny().isPresent()
        || ((found == Found.SELF || found == Found.UNCHECKED) && damage(own).isEmpty());
  }

  /** Whether a leader of {@code term} is deposed. A reverted node's own term does not show it. */
  public boolean isDeposed(long term) {
    for (Heard peer : heard.values()) {
      if (peer.committed().term() > term) {
        return true;
      }
    }
    return false;
  }

  /** Whether this node, if it leads, must transfer leadership. */
  public boolean givesWay(Own own) {
    return twinWitness().isPresent() || isUnreachable(own);
  }

  /** A peer that has found another process at this member's address. */
  public Optional<String> twinWitness() {
    for (String peer : heard.keySet()) {
      if (testimony(peer).found() == Found.TWIN) {
        return Optional.of(peer);
      }
    }
    return Optional.empty();
  }

  /** Whether voters that are a quorum by themselves cannot reach this process. */
  public boolean isUnreachable(Own own) {
    return isQuorumOfOthers(own, it -> it.missedMillis() >= UNREACHABLE_MILLIS);
  }

  private boolean isQuorumOfOthers(Own own, Predicate<Heard> counts) {
    long count =
        own.otherVoters().map(id -> heard.getOrDefault(id, Heard.NOTHING)).filter(counts).count();
    return 2 * count > own.voters().size();
  }

  /** Whether any peer has long failed to reach this process. */
  public boolean isMissed() {
    return heard.values().stream().anyMatch(it -> it.missedMillis() >= UNREACHABLE_MILLIS);
  }

  /** Whether a peer has long failed to reach this process, and no broken link explains that. */
  public boolean isSuspect() {
    return isMissed() && anyFinds(Found.NOBODY, 0);
  }

  /** Whether the process must keep asking, even though it has a leader. */
  public boolean isInDoubt(Own own) {
    return !hasAsked || !isReached || isReverted(own) || twinWitness().isPresent();
  }

  /** Why this process must stop permanently. It is only ever about the process's own data. */
  public Optional<Damage> damage(Own own) {
    // The usual case, which a node checks several times a second.
    if (own.voters().size() > 1 && twinWitness().isEmpty()) {
      return Optional.empty();
    }
    List<Testimony> voters = own.otherVoters().map(this::testimony).toList();
    if (!voters.isEmpty()) {
      boolean isCopy =
          voters.stream()
              .allMatch(it -> it.found() == Found.TWIN && reaches(it.twinLast(), own.last()));
      return isCopy ? Optional.of(Damage.COPY) : Optional.empty();
    }
    // An only voter elects itself without asking, and every committed entry came from its log.
    return heard.keySet().stream()
        .filter(id -> own.leads() && contradicts(own, testimony(id)))
        .findFirst()
        .map(id -> Damage.rival(id, own.last().index()));
  }

  /**
   * What it means that {@code sender} leads in the term in which this node leads and has committed
   * entries. One of the two has forgotten a vote or a membership change.
   *
   * @param committed the sender's commit index
   * @param remembered the index that this node knows the sender to have committed
   * @param applied this node's own index
   * @return empty if the sender is evidently the one, and this node only refuses it
   */
  public static Optional<Damage> rival(
      String sender, long committed, long remembered, long applied) {
    return committed < remembered ? Optional.empty() : Optional.of(Damage.rival(sender, applied));
  }

  private Testimony testimony(String peer) {
    return heard.getOrDefault(peer, Heard.NOTHING).testimony();
  }

  private SortedMap<String, Heard> with(String peer, Heard latest) {
    SortedMap<String, Heard> all = new TreeMap<>(heard);
    all.put(peer, latest);
    return Collections.unmodifiableSortedMap(all);
  }

  /**
   * A learner gets only committed entries, except while it is being promoted. Terms cannot tell two
   * leaders of one term apart, but a configuration that is not older than this node's can.
   */
  private static boolean contradicts(Own own, Testimony peer) {
    return peer.found() == Found.TWIN
        || lacks(own, peer.committed())
        || (peer.voters() > 1 && peer.configuration() >= Math.max(1, own.configuration()))
        || (peer.voters() > 1 && peer.last().filter(last -> lacks(own, last)).isPresent());
  }

  private static boolean lacks(Own own, LogPosition entry) {
    if (entry.index() > own.last().index()) {
      return true;
    }
    long term = entry.term() == 0 ? 0 : own.termAt().applyAsLong(entry.index());
    return term != 0 && term != entry.term();
  }

  /** Raft's order of logs, or that of the indexes if a term is unknown. */
  private static boolean reaches(LogPosition last, LogPosition entry) {
    return (last.term() == 0 || entry.term() == 0 || last.term() == entry.term())
        ? last.index() >= entry.index()
        : last.term() > entry.term();
  }

  private static LogPosition later(LogPosition one, LogPosition other) {
    boolean addsTerm = other.index() == one.index() && one.term() == 0;
    return other.index() > one.index() || addsTerm ? other : one;
  }
}
