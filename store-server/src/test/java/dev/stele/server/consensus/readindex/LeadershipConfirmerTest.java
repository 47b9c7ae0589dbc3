// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.consensus.readindex.RaftView.Voters;
import dev.stele.server.consensus.readindex.TermQueries.TermAnswer;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.PeerQueries.ConfirmedIndex;
import dev.stele.server.port.PeerQueries.IndexAnswer;
import dev.stele.server.port.PeerQueries.NotConfirmed;
import dev.stele.server.port.Vote;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class LeadershipConfirmerTest {
  private static final String GROUP = "g";

  private final ManualTicker ticker = new ManualTicker();
  private final DeadlineSweeper sweep =
      new DeadlineSweeper(
          ticker,
          (what, cause) -> {
            throw new AssertionError(what, cause);
          });
  private final FakeRaft raft = new FakeRaft();
  private final List<Query> queries = new ArrayList<>();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final LeadershipConfirmer rounds =
      new LeadershipConfirmer(
          "n0", GROUP, raft, () -> raft.history, this::ask, ticker, sweep, meters);

  private record Query(String member, long term, CompletableFuture<TermAnswer> answer) {
    void yes() {
      say(term);
    }

    void say(long ownTerm) {
      answer.complete(new TermAnswer(GROUP, member, ownTerm));
    }
  }

  private CompletableFuture<TermAnswer> ask(String member, long term, long deadlineNanos) {
    Query query = new Query(member, term, new CompletableFuture<>());
    queries.add(query);
    return query.answer();
  }

  @Test
  void quorumConfirmsCommitIndexFromRoundStart() {
    CompletableFuture<IndexAnswer> answer = confirm();
    raft.committed = 50;
    assertThat(queries).extracting(Query::member).containsExactlyInAnyOrder("n1", "n2");
    assertThat(queries).extracting(Query::term).containsOnly(5L);
    assertThat(answer).isNotDone();
    queries.get(0).yes();
    assertThat(answer).isCompletedWithValue(new ConfirmedIndex(5, 40));
    assertThat(count("confirmed")).isEqualTo(1);
  }

  @Test
  void theStepsAreTakenInTheirOrder() {
    assertThat(confirm()).isNotDone();
    assertThat(raft.asked).startsWith("term", "ready", "index", "voters");
    queries.get(0).yes();
    assertThat(raft.asked).endsWith("term");
  }

  @Test
  void lateCallerWaitsForNextRound() {
    CompletableFuture<IndexAnswer> first = confirm();
    raft.committed = 50;
    CompletableFuture<IndexAnswer> second = confirm();
    CompletableFuture<IndexAnswer> third = confirm();
    assertThat(queries).as("one round at a time").hasSize(2);
    queries.get(1).yes();
    assertThat(first).isDone();
    assertThat(second).isNotDone();
    assertThat(queries).as("one round for both").hasSize(4);
    queries.get(0).yes();
    assertThat(second).as("the first round's second answer is nobody's").isNotDone();
    queries.get(2).yes();
    assertThat(second).isCompletedWithValue(new ConfirmedIndex(5, 50));
    assertThat(third).isCompletedWithValue(new ConfirmedIndex(5, 50));
  }

  private Vote vote(String voter, long term) {
    return new Vote(voter, term, rounds.vote().orElseThrow().history());
  }

  @Test
  void voteThatCompletesQuorumServesOnlyItsOwnRequest() {
    CompletableFuture<IndexAnswer> other = confirm();
    assertThat(rounds.confirm(vote("n1", 5), ticker.in(1_000)))
        .isCompletedWithValue(new ConfirmedIndex(5, 40));
    assertThat(queries).as("only the other caller's round").hasSize(2);
    assertThat(other).isNotDone();
  }

  @Test
  void nodeThatKnowsItWasRevertedConfirmsNothing() {
    Vote follower = vote("n1", 5);
    CompletableFuture<IndexAnswer> begun = confirm();

    raft.reverted = true;

    queries.get(0).yes();
    assertThat(begun.getNow(null)).isInstanceOf(NotConfirmed.class);
    assertThat(rounds.confirmByVote(follower)).isEmpty();
    assertThat(rounds.vote()).isEmpty();
  }

  @Test
  void voteThatDoesNotCountLeadsToOrdinaryRound() {
    CompletableFuture<IndexAnswer> answer = rounds.confirm(vote("learner", 5), ticker.in(1_000));
    assertThat(answer).isNotDone();
    query("n1").yes();
    assertThat(answer).isCompletedWithValue(new ConfirmedIndex(5, 40));
  }

  @Test
  void voteOfAnotherTermIncarnationOrHistoryDoesNotCount() {
    Vote valid = vote("n1", 5);
    assertThat(List.of(vote("n1", 4), vote("n1", 6), vote("n1~b", 5), vote("n0", 5)))
        .allMatch(vote -> rounds.confirmByVote(vote).isEmpty());
    raft.history = Optional.of(new ClusterIdentity("c", 1));
    assertThat(rounds.confirmByVote(valid)).isEmpty();
    raft.history = Optional.empty();
    assertThat(rounds.confirmByVote(valid)).isEmpty();
    assertThat(rounds.vote()).isEmpty();
  }

  @Test
  void voteNeedsReadyLeaderAndQuorumOfEveryConfiguration() {
    Set<String> three = raft.voters.current();
    raft.voters = new Voters(Set.of("n0", "n1"), three);
    assertThat(rounds.confirmByVote(vote("n1", 5))).isPresent();
    assertThat(rounds.confirmByVote(vote("n2", 5))).isEmpty();
    raft.voters = new Voters(three, Set.of("n0", "n1", "n2", "n3"));
    assertThat(rounds.confirmByVote(vote("n1", 5))).isEmpty();
    raft.voters = new Voters(three, Set.of());
    raft.ready = false;
    assertThat(rounds.confirmByVote(vote("n1", 5))).isEmpty();
  }

  @Test
  void aSingleVoterConfirmsItself() {
    raft.voters = new Voters(Set.of("n0"), Set.of());
    assertThat(confirm()).isCompletedWithValue(new ConfirmedIndex(5, 40));
    assertThat(queries).isEmpty();
  }

  @Test
  void jointConsensusNeedsBothQuorums() {
    raft.voters = new Voters(Set.of("n0", "n1", "n2"), Set.of("n0", "n3", "n4"));
    CompletableFuture<IndexAnswer> answer = confirm();
    query("n1").yes();
    query("n2").yes();
    assertThat(answer).isNotDone();
    query("n3").yes();
    assertThat(answer).isCompletedWithValue(new ConfirmedIndex(5, 40));
  }

  @Test
  void leaderOutsideConfigurationDoesNotCountItself() {
    raft.voters = new Voters(Set.of("n1", "n2", "n3"), Set.of());
    CompletableFuture<IndexAnswer> answer = confirm();
    queries.get(0).yes();
    assertThat(answer).isNotDone();
    queries.get(1).yes();
    assertThat(answer).isDone();
  }

  @Test
  void nonLeaderFailsImmediately() {
    raft.ready = false;
    assertNot(confirm(), Reason.NOT_LEADER);
    assertThat(queries).isEmpty();
  }

  @Test
  void higherTermAtAnyPeerFailsRound() {
    CompletableFuture<IndexAnswer> answer = confirm();
    queries.get(0).say(6);
    assertNot(answer, Reason.NOT_LEADER);
    assertThat(count("deposed")).isEqualTo(1);
  }

  @Test
  void termChangeDuringRoundFailsIt() {
    CompletableFuture<IndexAnswer> answer = confirm();
    raft.term = 6;
    queries.get(0).yes();
    assertNot(answer, Reason.NOT_LEADER);
  }

  @Test
  void responseWithLowerTermDoesNotCount() {
    CompletableFuture<IndexAnswer> answer = confirm();
    queries.get(0).say(4);
    assertThat(answer).isNotDone();
    queries.get(1).yes();
    assertThat(answer).isDone();
  }

  @Test
  void responsesFromNonMembersDoNotCount() {
    CompletableFuture<IndexAnswer> answer = confirm();
    queries.get(0).answer().complete(new TermAnswer("other", queries.get(0).member(), 5));
    queries.get(1).answer().complete(new TermAnswer(GROUP, "n9", 5));
    assertThat(answer).isNotDone();
    assertThat(count("failed")).isEqualTo(1);
    ticker.advanceMillis(RequestCoalescer.RETRY_MILLIS);
    sweep.sweep();
    queries.get(2).yes();
    assertThat(answer).as("the next round found the right ones").isDone();
  }

  @Test
  void roundFailsAtDeadlineWithoutQuorum() {
    CompletableFuture<IndexAnswer> answer = rounds.confirm(ticker.in(50));
    queries.forEach(query -> query.answer().completeExceptionally(new RuntimeException()));
    ticker.advanceMillis(49);
    sweep.sweep();
    assertThat(answer).isNotDone();
    ticker.advanceMillis(1);
    sweep.sweep();
    assertNot(answer, Reason.NO_QUORUM);
  }

  @Test
  void lostAnswersDoNotBlockLaterRounds() {
    CompletableFuture<IndexAnswer> first = confirm();
    CompletableFuture<IndexAnswer> second = confirm();
    ticker.advanceMillis(LeadershipConfirmer.ROUND_TIMEOUT_MILLIS);
    sweep.sweep();
    ticker.advanceMillis(RequestCoalescer.RETRY_MILLIS);
    sweep.sweep();
    assertThat(queries).hasSize(4);
    queries.get(3).yes();
    assertThat(first).isDone();
    assertThat(second).isDone();
    assertThat(sweep.sweep()).as("nobody waits any more").isFalse();
  }

  @Test
  void rejectsAsOverloadedBeyondSixtyFiveThousandWaiters() {
    List<CompletableFuture<IndexAnswer>> all = new ArrayList<>();
    for (int i = 0; i < LeadershipConfirmer.MAX_WAITING; i++) {
      all.add(confirm());
    }
    assertThat(all).noneMatch(CompletableFuture::isDone);
    assertNot(confirm(), Reason.OVERLOADED);
    queries.get(0).yes();
    queries.get(2).yes();
    assertThat(all).allMatch(CompletableFuture::isDone);
    assertThat(confirm()).as("there is room again").isNotDone();
  }

  private CompletableFuture<IndexAnswer> confirm() {
    return rounds.confirm(ticker.in(60_000));
  }

  private Query query(String member) {
    return queries.stream().filter(q -> q.member().equals(member)).findFirst().orElseThrow();
  }

  private long count(String outcome) {
    return meters.get("stele.confirm.rounds").tag("outcome", outcome).timer().count();
  }

  private static void assertNot(CompletableFuture<IndexAnswer> answer, Reason reason) {
    assertThat(answer).isCompleted();
    assertThat(answer.join()).isInstanceOf(NotConfirmed.class);
    assertThat(((NotConfirmed) answer.join()).reason()).isEqualTo(reason);
  }
}
