// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.LeasesTest.acquire;
import static dev.stele.server.api.LeasesTest.tagged;
import static dev.stele.server.api.Requests.lease;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.ListenableFuture;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.server.api.QueuedLog.Queued;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.LeaseRequests.Turn;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.ReadIndex;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Acquisitions that wait. */
@Tag("integration")
final class LeaseWaitTest {
  private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final NodeAddress OTHER =
      new NodeAddress("n2", "127.0.0.1:2222", "127.0.0.1:3333");

  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.formed("n1", OTHER);
    node.leases.holdsWaits = true;
  }

  @AfterEach
  void stop() {
    node.close();
    assertThat(node.faults).isEmpty();
  }

  private ListenableFuture<AcquireLeaseResponse> waiting(AcquireLeaseRequest.Builder request) {
    return waiting(node, request);
  }

  private static ListenableFuture<AcquireLeaseResponse> waiting(
      TestNode at, AcquireLeaseRequest.Builder request) {
    return LeasesGrpc.newFutureStub(at.channel()).acquire(request.build());
  }

  private static AcquireLeaseRequest.Builder patient(String name, String holder) {
    return acquire(name, holder).setWaitMillis(1_000);
  }

  private ScriptedLeases.Waiting next() throws InterruptedException {
    return node.leases.line.poll(20, TimeUnit.SECONDS);
  }

  private static AcquireLeaseResponse answer(ListenableFuture<AcquireLeaseResponse> call)
      throws InterruptedException, ExecutionException, TimeoutException {
    return call.get(20, TimeUnit.SECONDS);
  }

  private static Refused refused(ListenableFuture<AcquireLeaseResponse> call) {
    return Refused.by(() -> {
      try {
        return answer(call);
      } catch (ExecutionException e) {
        throw (StatusRuntimeException) e.getCause();
      }
    });
  }

  /** As if somebody else had acquired it. */
  private void hold(String name) {
    var unused = node.decide(new AcquireLease(name, "other", 10_000, Bytes.EMPTY));
  }

  @Test
  void acquireIsNotProposedBeforeItsTurn() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    ScriptedLeases.Waiting waiting = next();
    assertThat(waiting.name()).isEqualTo("a");
    assertThat(node.proposalDeadlines).isEmpty();
    assertThat(call.isDone()).isFalse();
    waiting.turn().complete(node.leases.yours());
    assertThat(answer(call).getToken()).isEqualTo(1);
    await().until(() -> node.leases.turnsDone.get() == 1);
  }

  @Test
  void turnEndsOnlyWhenAcquireProposalCompletes() throws Exception {
    CompletableFuture<Proposal> proposal = new CompletableFuture<>();
    node.log = (command, deadlineNanos) -> proposal;
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    next().turn().complete(node.leases.yours());
    await().during(300, TimeUnit.MILLISECONDS).until(() -> node.leases.turnsDone.get() == 0);
    proposal.complete(new Proposal.Unknown("the leader went away"));
    assertThat(refused(call).reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    await().until(() -> node.leases.turnsDone.get() == 1);
  }

  @Test
  void acquireWithoutWaitIsNotQueued() throws Exception {
    hold("a");
    assertThat(refused(waiting(acquire("a", "me"))).reason()).isEqualTo(Reason.LEASE_HELD);
    assertThat(node.leases.line).isEmpty();
  }

  private void raiseToLevelNine() {
    for (int level = 2; level <= 9; level++) {
      var _ = node.decide(new RaiseFeatureLevel(level));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void waitTimeoutReportsHolderThroughLog(boolean atLevelNine) throws Exception {
    if (atLevelNine) {
      raiseToLevelNine();
    }
    hold("a");
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me").setHeader(tagged(1)));
    next().turn().complete(new Turn.Late());
    Refused refused = refused(call);
    assertThat(refused.reason()).isEqualTo(Reason.LEASE_HELD);
    assertThat(refused.metadata("holder")).isEqualTo("other");
    assertThat(refused.metadata("token")).isEqualTo("1");
    // Then the answer stands: a try that was on its way all the time can't acquire it unnoticed.
    var unused =
        LeasesGrpc.newBlockingStub(node.channel())
            .release(ReleaseLeaseRequest.newBuilder().setLease(lease("a", 1)).build());
    assertThat(refused(waiting(patient("a", "me").setHeader(tagged(1)))).reason())
        .isEqualTo(Reason.LEASE_HELD);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "true, false", "false, true", "true, true"})
  void waiterWhoseTurnWasTakenKeepsItsPlace(boolean callsFollower, boolean hasSession)
      throws Exception {
    AcquireLeaseRequest.Builder request =
        acquire("a", "me").setWaitMillis(60_000).setWaitedMillis(7_000);
    if (hasSession) {
      raiseToLevelNine();
      request.setHeader(tagged(1));
    }
    try (TestNode follower = TestNode.formed("n2", node.address())) {
      follower.standing = TestNode.following(Optional.of("n1"));
      ListenableFuture<AcquireLeaseResponse> call =
          waiting(callsFollower ? follower : node, request);
      ScriptedLeases.Waiting first = next();
      hold("a");
      first.turn().complete(node.leases.yours());

      await().until(() -> call.isDone() || !node.leases.line.isEmpty());
      assertThat(call).isNotDone();
      ScriptedLeases.Waiting second = next();
      assertThat(second.waitedNanos()).isGreaterThanOrEqualTo(7 * SECOND_NANOS);
      var _ =
          LeasesGrpc.newBlockingStub(node.channel())
              .release(ReleaseLeaseRequest.newBuilder().setLease(lease("a", 1)).build());
      second.turn().complete(node.leases.yours());
      assertThat(answer(call).getToken()).isEqualTo(3);
    }
  }

  @Test
  void callWhoseTurnWasTakenDoesNotReplaceItsQueuedRetry() throws Exception {
    raiseToLevelNine();
    hold("a");
    QueuedLog log = new QueuedLog();
    node.log = log;
    AcquireLeaseRequest.Builder request = patient("a", "me").setHeader(tagged(1));
    ListenableFuture<AcquireLeaseResponse> call = waiting(request);
    CompletableFuture<ListenableFuture<AcquireLeaseResponse>> retry = new CompletableFuture<>();
    Runnable retryBeforeCallQueuesAgain =
        () -> {
          retry.complete(waiting(request));
          await().until(() -> node.leases.line.size() == 1);
        };
    next().turn().complete(new Turn.Yours(retryBeforeCallQueuesAgain));
    log.next().decideAt(node);

    await().until(() -> call.isDone() || node.leases.line.size() > 1);
    assertThat(node.leases.line).hasSize(1);
    assertThat(refused(call).reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    assertThat(retry.join()).isNotDone();
    retry.join().cancel(true);
  }

  @Test
  void waitEndsShortlyBeforeCallDeadline() throws Exception {
    ListenableFuture<AcquireLeaseResponse> shortWait = waiting(patient("a", "me"));
    assertThat(next().deadlineNanos()).isEqualTo(SECOND_NANOS);
    ListenableFuture<AcquireLeaseResponse> longWait =
        waiting(acquire("a", "me").setWaitMillis(600_000));
    // A call without a deadline may wait for up to a minute.
    assertThat(next().deadlineNanos()).isEqualTo(60 * SECOND_NANOS - SECOND_NANOS / 4);
    shortWait.cancel(true);
    longWait.cancel(true);
  }

  @Test
  void timeWaitedAtAnotherNodeCounts() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call =
        waiting(patient("a", "me").setWaitedMillis(7_000));
    assertThat(next().waitedNanos()).isEqualTo(7 * SECOND_NANOS);
    call.cancel(true);
  }

  @Test
  void cancelledCallerLeavesQueue() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    ScriptedLeases.Waiting waiting = next();
    call.cancel(true);
    await().until(waiting.turn()::isCancelled);
    assertThat(node.proposalDeadlines).isEmpty();
  }

  @Test
  void fullQueueRejectsWaiter() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    next().turn().complete(new Turn.Full());
    Refused refused = refused(call);
    assertThat(refused.reason()).isEqualTo(Reason.OVERLOADED);
    assertThat(refused.retry()).isPresent();
    assertThat(node.revision()).isZero();
  }

  @Test
  void waiterReplacedByRetryGetsUnknownOutcome() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me").setHeader(tagged(1)));
    next().turn().complete(new Turn.Replaced());
    Refused refused = refused(call);
    assertThat(refused.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    assertThat(node.revision()).isZero();
  }

  @Test
  void retryOfAppliedAcquireDoesNotWait() throws Exception {
    AcquireLeaseRequest.Builder request = patient("a", "me").setHeader(tagged(1));
    ListenableFuture<AcquireLeaseResponse> first = waiting(request);
    ScriptedLeases.Waiting waiting = next();
    assertThat(waiting.tag()).isPresent();
    waiting.turn().complete(node.leases.yours());
    assertThat(answer(first).getDuplicate()).isFalse();
    AcquireLeaseResponse again = answer(waiting(request));
    assertThat(again.getDuplicate()).isTrue();
    assertThat(again.getToken()).isEqualTo(1);
    assertThat(node.leases.line).isEmpty();
  }

  @Test
  void retryOfInFlightAcquireDoesNotWait() throws Exception {
    CompletableFuture<Proposal> proposal = new CompletableFuture<>();
    AcquireLeaseRequest.Builder request = patient("a", "me").setHeader(tagged(1));
    node.log = (command, deadlineNanos) -> proposal;
    ListenableFuture<AcquireLeaseResponse> first = waiting(request);
    next().turn().complete(node.leases.yours());
    await().until(() -> proposal.getNumberOfDependents() > 0);
    node.log = node::apply;
    assertThat(answer(waiting(request)).getToken()).isEqualTo(1);
    assertThat(node.leases.line).isEmpty();
    proposal.complete(new Proposal.Unknown("lost"));
    assertThat(refused(first).reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
  }

  @Test
  void freeLeaseIsAcquiredOnceWithoutQueueing() throws Exception {
    node.leases.isFree = true;
    AcquireLeaseRequest.Builder request = patient("a", "me").setHeader(tagged(1));
    assertThat(answer(waiting(request)).getToken()).isEqualTo(1);
    release(node).get(30, TimeUnit.SECONDS);
    assertThat(answer(waiting(request)).getDuplicate()).isTrue();
    assertThat(node.revision()).isEqualTo(2);
    assertThat(node.leases.line).isEmpty();
    await().until(() -> node.leases.turnsDone.get() == 2);
  }

  private static ListenableFuture<?> release(TestNode at) {
    return LeasesGrpc.newFutureStub(at.channel())
        .release(ReleaseLeaseRequest.newBuilder().setLease(lease("a", 1)).build());
  }

  private void giveTurnBehindRelease() throws InterruptedException {
    Origin holder = node.leases.releases.poll(30, TimeUnit.SECONDS);
    next().turn().complete(new Turn.Yours(() -> {}, Optional.of(holder)));
  }

  @Test
  void everyAttemptQueuesBehindAForwardedRelease() throws Exception {
    hold("a");
    QueuedLog log = new QueuedLog();
    node.log = log;
    try (TestNode follower = TestNode.formed("n2", node.address())) {
      follower.standing = TestNode.following(Optional.of("n1"));
      AcquireLeaseRequest.Builder request = patient("a", "me").setHeader(tagged(1));
      ListenableFuture<AcquireLeaseResponse> call = waiting(request);
      var unused = release(follower);
      giveTurnBehindRelease();
      Queued release = log.next();
      Queued first = log.next();
      ListenableFuture<AcquireLeaseResponse> retry = waiting(request);
      Queued second = log.next();
      assertThat(release.origin().name()).startsWith("n2/");
      assertThat(first.origin()).isEqualTo(release.origin());
      assertThat(second.origin()).as("the retry").isEqualTo(release.origin());

      release.decideAt(node);
      first.decideAt(node);
      second.decideAt(node);
      assertThat(answer(call).getToken()).isEqualTo(3);
      assertThat(answer(retry).getToken()).isEqualTo(3);
      assertThat(follower.leases.releases).isEmpty();
    }
  }

  @Test
  void waiterAcquiresAlthoughTheHolderCancelsItsQueuedRelease() throws Exception {
    hold("a");
    QueuedLog log = new QueuedLog();
    node.log = log;
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    ListenableFuture<?> release = release(node);
    giveTurnBehindRelease();
    release.cancel(true);
    // The node reads one connection in order, so it has then seen the cancellation.
    ListenableFuture<AcquireLeaseResponse> later = waiting(patient("b", "me"));
    assertThat(next().name()).isEqualTo("b");
    later.cancel(true);

    log.next().decideAt(node);
    log.next().decideAt(node);
    assertThat(answer(call).getToken()).isEqualTo(3);
  }

  @Test
  void releaseThatIsNotQueuedGivesNoTurn() {
    hold("a");
    node.log =
        (command, deadlineNanos) ->
            CompletableFuture.completedFuture(
                new Proposal.NotProposed(Reason.OVERLOADED, "full", Duration.ZERO));
    assertThat(release(node))
        .failsWithin(Duration.ofSeconds(30))
        .withThrowableOfType(ExecutionException.class);
    assertThat(node.leases.releases).isEmpty();
  }

  @Test
  void waiterIsRedirectedToNewLeader() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    ScriptedLeases.Waiting waiting = next();
    node.standing = TestNode.following(Optional.of("n2"));
    waiting.turn().complete(new Turn.Elsewhere());
    Refused refused = refused(call);
    assertThat(refused.reason()).isEqualTo(Reason.NOT_LEADER);
    assertThat(refused.metadata("leaderEndpoint")).isEqualTo(OTHER.api());
    assertThat(node.proposalDeadlines).isEmpty();
  }

  @Test
  void unreadyLeaderAcceptsWaitAfterShortDelay() throws Exception {
    ListenableFuture<AcquireLeaseResponse> call = waiting(patient("a", "me"));
    next().turn().complete(new Turn.Elsewhere());
    next().turn().complete(node.leases.yours());
    assertThat(answer(call).getToken()).isEqualTo(1);
  }

  @Test
  void followerForwardsWaitToLeader() throws Exception {
    try (TestNode follower = TestNode.formed("n2", node.address())) {
      follower.standing = TestNode.following(Optional.of("n1"));
      ListenableFuture<AcquireLeaseResponse> call = waiting(follower, patient("a", "me"));
      next().turn().complete(node.leases.yours());
      assertThat(answer(call).getHeader().getMember()).isEqualTo("n1");
      ListenableFuture<AcquireLeaseResponse> left = waiting(follower, patient("a", "me"));
      ScriptedLeases.Waiting waiting = next();
      left.cancel(true);
      await().until(waiting.turn()::isCancelled);
    }
  }

  @Test
  void waitNeedsAQuorumCheckOnlyIfTheLeaderHasUnappliedCommits() throws Exception {
    node.leases.holdsWaits = false;
    node.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<ReadIndex.Admission> linearizable(long deadlineNanos) {
            return CompletableFuture.completedFuture(
                new ReadIndex.Denied(Reason.NO_QUORUM, "no quorum"));
          }
        };
    node.standing = leaderAt(node.store.applied().index());
    assertThat(answer(waiting(patient("a", "me").setHeader(tagged(1)))).getToken()).isEqualTo(1);
    node.standing = leaderAt(node.store.applied().index() + 1);
    assertThat(refused(waiting(patient("b", "me").setHeader(tagged(2)))).reason())
        .isEqualTo(Reason.NO_QUORUM);
  }

  private Standing leaderAt(long commitIndex) {
    Standing now = node.standing;
    return new Standing(now.role(), now.term(), now.leader(), true, 0, commitIndex);
  }
}
