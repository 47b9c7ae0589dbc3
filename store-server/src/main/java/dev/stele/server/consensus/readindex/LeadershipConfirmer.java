// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.readindex.RaftView.Voters;
import dev.stele.server.consensus.readindex.TermQueries.TermAnswer;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.PeerQueries.ConfirmedIndex;
import dev.stele.server.port.PeerQueries.IndexAnswer;
import dev.stele.server.port.PeerQueries.NotConfirmed;
import dev.stele.server.port.Ticker;
import dev.stele.server.port.Vote;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Confirms that this node is still the leader. A round (quorum check) asks the other voters for
 * their terms until a quorum has responded with this node's term. A round serves all callers that
 * were waiting when it started. Callers that arrive meanwhile share the next one. A follower's
 * request needs no round if its {@link Vote} completes a quorum. {@link
 * LeadershipConfirmer.RoundRule} proves why both results can be trusted.
 *
 * <p>Safety does not depend on a clock, which is only used to start and end rounds. If a round has
 * no quorum within {@link #ROUND_TIMEOUT_MILLIS}, the next one starts. Its callers wait for that
 * next round, or for a late quorum in their own, until their deadlines. Any thread.
 */
public final class LeadershipConfirmer {
  /** The most callers that may wait for a round. */
  public static final int MAX_WAITING = RequestCoalescer.MAX_WAITING;

  /**
   * How long a round may run before the next one starts. Longer than a network round trip around
   * the earth.
   */
  public static final long ROUND_TIMEOUT_MILLIS = 500;

  /** The timeout for a peer's response, which may be queued on a saturated link. */
  static final long ANSWER_TIMEOUT_MILLIS = 5_000;

  private final String memberId;
  private final String groupId;
  private final RaftView raft;
  private final Supplier<Optional<ClusterIdentity>> history;
  private final TermQueries peers;
  private final Ticker ticker;
  private final RoundRule rule;
  private final RequestCoalescer<IndexAnswer> rounds;
  private final Timer confirmed;
  private final Timer deposed;
  private final Timer failed;

  /**
   * @param history of this node's data; empty while that is unknown, or the node must not vote
   */
  public LeadershipConfirmer(
      String memberId,
      String groupId,
      RaftView raft,
      Supplier<Optional<ClusterIdentity>> history,
      TermQueries peers,
      Ticker ticker,
      DeadlineSweeper sweeper,
      MeterRegistry meters) {
    this(memberId, groupId, raft, history, peers, ticker, sweeper, meters, RoundRule.STANDARD);
  }

  LeadershipConfirmer(
      String memberId,
      String groupId,
      RaftView raft,
      Supplier<Optional<ClusterIdentity>> history,
      TermQueries peers,
      Ticker ticker,
      DeadlineSweeper sweeper,
      MeterRegistry meters,
      RoundRule rule) {
    this.memberId = memberId;
    this.groupId = groupId;
    this.raft = raft;
    this.history = history;
    this.peers = peers;
    this.ticker = ticker;
    this.rule = rule;
    confirmed = timer(meters, "confirmed");
    deposed = timer(meters, "deposed");
    failed = timer(meters, "failed");
    rounds =
        new RequestCoalescer<>(
            this::begin, LeadershipConfirmer::late, ROUND_TIMEOUT_MILLIS, ticker, sweeper);
    sweeper.add(rounds::sweep);
  }

  /**
   * An index that a majority confirmed in a round that began after this call: a state that includes
   * it shows every write that was acknowledged before this call. The future always completes, and
   * never exceptionally: NO_QUORUM at the deadline, NOT_LEADER at once when this node does not lead
   * or is not ready to, OVERLOADED beyond {@link #MAX_WAITING}.
   */
  public CompletableFuture<IndexAnswer> confirm(long deadlineNanos) {
    return rounds
        .add(deadlineNanos)
        .orElseGet(() ->
            CompletableFuture.completedFuture(
                new NotConfirmed(
                    Reason.OVERLOADED, "too many requests are waiting for a quorum check")));
  }

  /** This node's vote at this moment, for a request to the leader. */
  public Optional<Vote> vote() {
    return history
        .get()
        .filter(_ -> !raft.isReverted())
        .map(own ->
            new Vote(memberId, raft.term(), groupId + '/' + own.clusterId() + '/' + own.epoch()));
  }

  /**
   * Like {@link #confirm(long)}, for the writes that were acknowledged before {@code vote} was
   * cast. Runs no round if the vote suffices.
   */
  public CompletableFuture<IndexAnswer> confirm(Vote vote, long deadlineNanos) {
    return confirmByVote(vote)
        .map(CompletableFuture::<IndexAnswer>completedFuture)
        .orElseGet(() -> confirm(deadlineNanos));
  }

  /**
   * An index that includes every write acknowledged before {@code vote} was cast; empty unless this
   * node and the voter are a quorum. It serves only the request that carried the vote: other
   * callers may have arrived after the vote was cast.
   */
  Optional<ConfirmedIndex> confirmByVote(Vote vote) {
    RoundRule.Start start = rule.start(raft);
    if (!start.ready() || !rule.carriedByVote(start, memberId, vote)) {
      return Optional.empty();
    }
    // Reads the term again, as the end of a round does.
    return vote()
        .filter(own -> own.term() == start.term() && own.history().equals(vote.history()))
        .map(own -> new ConfirmedIndex(start.term(), start.index()));
  }

  private void begin(RequestCoalescer<IndexAnswer>.Batch batch) {
    RoundRule.Start start = rule.start(raft);
    if (!start.ready()) {
      batch.answered(notLeader("this node is not the leader, or is not ready yet"));
      return;
    }
    Round round = new Round(rule, start, memberId, groupId);
    conclude(batch, round, round.state());
    long deadline = batch.begunNanos() + TimeUnit.MILLISECONDS.toNanos(ANSWER_TIMEOUT_MILLIS);
    for (String member : round.asked()) {
      if (!batch.isOpen()) {
        return;
      }
      CompletableFuture<Round.State> counted =
          peers
              .ask(member, start.term(), deadline)
              .handle((answer, failure) ->
                  failure == null ? round.answered(member, answer) : round.unanswered());
      CompletableFuture<Void> unused = counted.thenAccept(state -> conclude(batch, round, state));
    }
  }

  private void conclude(RequestCoalescer<IndexAnswer>.Batch batch, Round round, Round.State state) {
    boolean lateMajority =
        state == Round.State.CARRIED && batch.isOverdue() && raft.term() == round.start().term();
    if (state == Round.State.OPEN || !(batch.isOpen() || lateMajority)) {
      return;
    }
    long nanos = ticker.nanos() - batch.begunNanos();
    switch (state) {
      case CARRIED -> carried(batch, round.start(), nanos);
      case DEPOSED -> {
        deposed.record(nanos, TimeUnit.NANOSECONDS);
        batch.answered(notLeader("another node has a higher term"));
      }
      default -> {
        failed.record(nanos, TimeUnit.NANOSECONDS);
        batch.failed();
      }
    }
  }

  private void carried(
      RequestCoalescer<IndexAnswer>.Batch batch, RoundRule.Start start, long nanos) {
    // The index would still be right. But callers also get the term, and take it for that of the
    // present leader.
    if (raft.term() != start.term()) {
      deposed.record(nanos, TimeUnit.NANOSECONDS);
      batch.answered(notLeader("this node has moved to a higher term"));
      return;
    }
    // Checked last, because the node may have learned this during the round.
    if (raft.isReverted()) {
      failed.record(nanos, TimeUnit.NANOSECONDS);
      batch.answered(
          new NotConfirmed(Reason.NO_QUORUM, "the leader lacks entries that it has acknowledged"));
      return;
    }
    confirmed.record(nanos, TimeUnit.NANOSECONDS);
    batch.measure();
    batch.answered(new ConfirmedIndex(start.term(), start.index()));
  }

  private static IndexAnswer notLeader(String message) {
    return new NotConfirmed(Reason.NOT_LEADER, message);
  }

  private static IndexAnswer late() {
    return new NotConfirmed(Reason.NO_QUORUM, "the leader did not reach a quorum in time");
  }

  private static Timer timer(MeterRegistry meters, String outcome) {
    return Timer.builder("stele.confirm.rounds")
        .description("Latency of quorum checks (ReadIndex), each shared by all waiting reads")
        .tag("outcome", outcome)
        .register(meters);
  }

  /** The tally of one quorum check: which voters were asked, and which confirmed. Any thread. */
  static final class Round {
    private final RoundRule rule;
    private final RoundRule.Start start;
    private final String groupId;

    /** Sorted: a set's own order differs from run to run, and a simulation's seed must not. */
    private final SortedSet<String> asked = new TreeSet<>();

    private final Set<String> yes = new HashSet<>();
    private int outstanding;
    private boolean deposed;

    /**
     * {@code memberId} is this node, which counts as confirming from when its term was recorded.
     */
    Round(RoundRule rule, RoundRule.Start start, String memberId, String groupId) {
      this.rule = rule;
      this.start = start;
      this.groupId = groupId;
      yes.add(memberId);
      asked.addAll(start.voters().current());
      asked.addAll(start.voters().previous());
      asked.remove(memberId);
      outstanding = asked.size();
    }

    /** The state of the tally. */
    enum State {
      OPEN,
      CARRIED,
      /** A peer is in a later term. */
      DEPOSED,
      /** Every voter has responded or is unreachable, and there is no quorum. */
      FAILED
    }

    RoundRule.Start start() {
      return start;
    }

    /** The other voters. */
    List<String> asked() {
      return List.copyOf(asked);
    }

    synchronized State state() {
      if (rule.carried(start.voters(), yes)) {
        return State.CARRIED;
      }
      if (deposed) {
        return State.DEPOSED;
      }
      return outstanding == 0 ? State.FAILED : State.OPEN;
    }

    /**
     * Records the response of {@code member}. A response from another group or another member is
     * not valid: a different process may be listening at an old address.
     */
    synchronized State answered(String member, TermAnswer answer) {
      outstanding--;
      if (answer.groupId().equals(groupId) && answer.member().equals(member)) {
        if (answer.term() == start.term()) {
          yes.add(member);
        }
        deposed |= answer.term() > start.term();
      }
      return state();
    }

    /** One of the nodes that were asked will not answer. */
    synchronized State unanswered() {
      outstanding--;
      return state();
    }
  }

  /**
   * What makes a confirm round safe: what it notes at its beginning, in which order, and whose yes
   * is enough.
   *
   * <p>The claim: when a round that noted (T, ready, r, voters) gets a yes to "is your term T?"
   * from a majority, every write that anybody acknowledged before the round began stands at an
   * index of at most r. The argument, with t0 for the moment at which T was noted:
   *
   * <ul>
   *   <li>No leader of a later term was elected before t0. It would have had the votes of a
   *       majority, a voter takes the new term on as it votes, and terms never go back: but a
   *       majority said T after t0, and two majorities share a voter. So whatever was acknowledged
   *       before t0 was committed by leaders of terms up to T.
   *   <li>The node was ready after t0, and its term was at least T then. A ready leader has
   *       committed, and applied, an entry of its own term, and so knows everything to be committed
   *       that earlier leaders committed; what it acknowledged itself it knows anyhow. What a
   *       follower acknowledged in T, this node has committed or announced.
   *   <li>r was noted after that, as the higher of those two indexes, and neither shrinks.
   * </ul>
   *
   * <p><b>Overlapping rounds</b> share nothing: each has its own callers, notes and responses.
   *
   * <p><b>A follower's vote.</b> The first step only needs each member of a majority to have had
   * the term T at some moment after t0. It does not matter who spoke first. So let t0 be the moment
   * at which a follower closed its batch. It reads its term after that, and the leader notes (T,
   * ready, r, voters) later still. If the follower's term is T and the two are a majority, all
   * three steps hold for that batch, however long the request was delayed.
   *
   * <ul>
   *   <li>The voters may have changed since t0, and need not be committed. Take the lowest term
   *       above T that had a leader before t0. That leader's log has everything that is ever
   *       committed in T, which includes the configuration before the noted one: a change starts
   *       only when the previous one is committed. It has nothing that T's leader appended after
   *       t0. So it was elected under the noted configuration or the one before, and their
   *       majorities share a voter. The term is read again at the end, so the noted voters are
   *       those of T.
   *   <li>The follower's term need not be durable. A vote in an election is durable before it is
   *       sent, so a node that helped to elect a later leader never has the term T again.
   *   <li>Only the leader's configuration says who counts. It lists no learner or relay, and names
   *       the incarnation of each voter. A node of another history does not count either.
   * </ul>
   *
   * <p><b>Announcements.</b> A follower commits the entry i once the leader of T has announced that
   * it synced i, and the follower has acknowledged i in T. The claim: every later leader has i.
   *
   * <ul>
   *   <li>The leader announces only after it has committed an entry of T. So i is of the term T, or
   *       was committed before.
   *   <li>It announces only under a committed configuration C with no change in progress, in which
   *       the two are a majority. It announces only entries that it has sent, and sends a
   *       configuration only once that is in effect. So no later configuration precedes i.
   *   <li>Both have i on disk before they vote in a later term. The leader's term is still T after
   *       it has read its synced index. The follower acknowledges only if its term is still T after
   *       its sync, and only once T is durable, so that no earlier leader can overwrite i.
   *   <li>The announcement and the acknowledgement may come in either order. An announcement can
   *       also carry the leader's commit index, to any follower. The leader's term is still T after
   *       it has read that index, so the index refers to the entries that the follower
   *       acknowledged.
   *   <li>Take the first later leader that lacks i. It has no configuration after C, because those
   *       follow i. It has C, which is committed. So it needs a majority of C, which includes one
   *       of the two. That voter refuses a log that lacks i.
   * </ul>
   *
   * <p>So a follower can be ahead of the leader's commit index, but only with entries that are
   * committed in Raft's sense. What it tells a peer about its commits, a state hash, a snapshot or
   * a relay's feed is therefore as true as before, and a transfer or an election loses nothing.
   * Only the leader must not take its own state for the latest one:
   *
   * <ul>
   *   <li>Reads, new watches, lease renewals and the recheck of a refused write wait until it has
   *       applied r. An announcement is recorded before it is sent, so r covers it.
   *   <li>An announced entry may be lost, so that the log never reaches r. Any applied entry of a
   *       later term then suffices for a read: whatever was acknowledged before t0 is of a term up
   *       to T, and so precedes that entry.
   *   <li>It checks writes against its applied schemas, quotas and permissions without a round. So
   *       it announces nothing while a change to those is uncommitted.
   * </ul>
   */
  interface RoundRule {
    /** The production rule. Other rules are mutants, which tests must catch. */
    RoundRule STANDARD = new RoundRule() {};

    /** The state recorded before any request is sent. */
    record Start(long term, boolean ready, long index, Voters voters) {}

    /** Notes the start of a round. No caller joins the round any more. */
    default Start start(RaftView raft) {
      // Read T first. If read after readiness, it could be the term that deposed this node: the
      // other voters would confirm that term, and r would come from a deposed leader.
      long term = raft.term();
      // Readiness comes before r: a new leader may not know yet what its predecessors committed, so
      // an index taken before it was ready may be too small, even if it is ready a moment later.
      boolean ready = raft.leaderReady();
      // Like all these values, r is read after the last read arrived. So if a reader knows that a
      // write was acknowledged, this node has seen that write by now, provided that it is still the
      // leader.
      long index = Math.max(raft.committedIndex(), raft.announcedIndex(term));
      // Read the voters last, so that they are at least as new as r: the quorum that is asked
      // belongs to a configuration under which nothing up to r was decided without it.
      Voters voters = raft.voters();
      return new Start(term, ready, index, voters);
    }

    /**
     * Whether a quorum of {@code voters} confirmed. In a joint configuration each of the two sets
     * needs its own majority: an election may be won with either set, depending on which nodes have
     * seen the change. A node that is not listed does not count, even the leader itself: it has no
     * vote in the election that would depose it.
     */
    default boolean carried(Voters voters, Set<String> yes) {
      return majority(voters.current(), yes)
          && (voters.previous().isEmpty() || majority(voters.previous(), yes));
    }

    /** Whether the leader {@code self} and the sender of {@code vote} are a quorum in one term. */
    default boolean carriedByVote(Start start, String self, Vote vote) {
      Voters voters = start.voters();
      Set<String> both = Set.copyOf(List.of(self, vote.voter()));
      return vote.term() == start.term() && carried(voters, both);
    }

    /** Whether more than half of {@code voters} are among {@code yes}. */
    static boolean majority(Set<String> voters, Set<String> yes) {
      int count = 0;
      for (String voter : voters) {
        count += yes.contains(voter) ? 1 : 0;
      }
      return 2 * count > voters.size();
    }
  }
}
