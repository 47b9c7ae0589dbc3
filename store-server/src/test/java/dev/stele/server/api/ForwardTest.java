// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PutResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.transport.TransportLimits;
import dev.stele.server.transport.call.Credentials;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A write at a node that does not lead. */
@Tag("integration")
final class ForwardTest {
  /** Leaves 100 ms of the default deadline. */
  private static final long ALMOST_FIVE_SECONDS = TimeUnit.MILLISECONDS.toNanos(4_900);

  private TestNode leader;
  private TestNode follower;

  @BeforeEach
  void start() throws IOException {
    leader = TestNode.formed("n1");
    follower = TestNode.formed("n2", leader.address());
    follower.standing = TestNode.following(Optional.of("n1"));
  }

  @AfterEach
  void stop() {
    follower.close();
    leader.close();
  }

  @Test
  void isAnsweredByTheLeader() {
    PutResponse response = follower.facts().put(put("desired/a").build());
    assertThat(response.getRevision()).isEqualTo(1);
    assertThat(response.getHeader().getMember()).isEqualTo("n1");
    assertThat(leader.revision()).isEqualTo(1);
    assertThat(follower.revision()).isZero();
  }

  @Test
  void leadersErrorIsReturnedVerbatim() {
    leader.facts().put(put("desired/a").build());
    Refused there =
        Refused.by(() -> leader.facts().put(put("desired/a").setIfAbsent(true).build()));
    Refused here =
        Refused.by(() -> follower.facts().put(put("desired/a").setIfAbsent(true).build()));
    assertThat(here.details()).isEqualTo(there.details());
    assertThat(here.status().getCode()).isEqualTo(there.status().getCode());
    assertThat(here.status().getDescription()).isEqualTo(there.status().getDescription());
    assertThat(here.metadata("revision")).isEqualTo("1");
  }

  @Test
  void isNotForwardedTwice() {
    Metadata forwarded = forwardedBy("n3", follower);
    FactsGrpc.FactsBlockingStub stub =
        follower.facts().withInterceptors(MetadataUtils.newAttachHeadersInterceptor(forwarded));
    Refused refused = Refused.by(() -> stub.put(put("desired/a").build()));
    assertThat(refused.reason()).isEqualTo(Reason.NOT_LEADER);
    assertThat(refused.metadata("leader")).isEqualTo("n1");
    assertThat(refused.metadata("leaderEndpoint")).isEqualTo(leader.address().api());
    assertThat(leader.revision()).isZero();
  }

  @Test
  void aFollowerMayCancelAnyNumberOfCallsWithoutLosingItsConnection() {
    AtomicInteger proposals = new AtomicInteger();
    leader.log =
        (command, deadline) -> {
          proposals.incrementAndGet();
          return new CompletableFuture<>();
        };
    Channel peer =
        ClientInterceptors.intercept(
            leader.channel(), MetadataUtils.newAttachHeadersInterceptor(forwardedBy("n2", leader)));
    Future<PutResponse> inFlight = FactsGrpc.newFutureStub(peer).put(put("desired/a").build());
    await().until(() -> proposals.get() == 1);
    for (int i = 1; i <= 2 * TransportLimits.RESETS_MAX; i++) {
      FactsGrpc.newFutureStub(peer).put(put("desired/b").build()).cancel(true);
      if (i % 100 == 0) {
        // A refusal shows that the leader has read everything before it.
        Refused refused = Refused.by(() -> FactsGrpc.newBlockingStub(peer).put(put("").build()));
        assertThat(refused.status().getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
      }
    }
    assertThat(inFlight).isNotDone();
  }

  private static Metadata forwardedBy(String node, TestNode to) {
    Metadata headers = Credentials.of(new PeerIdentity(node, TestNode.SECRET), to.id);
    headers.merge(RawCall.headers("stele-forwarded", node));
    return headers;
  }

  @Test
  void goesToTheLeaderThatWasElectedMeanwhile() throws Exception {
    follower.standing = TestNode.following(Optional.empty());
    CompletableFuture<PutResponse> response =
        CompletableFuture.supplyAsync(() -> follower.facts().put(put("desired/a").build()));
    awaitRetry();
    assertThat(response).isNotDone();

    follower.standing = TestNode.following(Optional.of("n1"));

    assertThat(response.get(30, TimeUnit.SECONDS).getHeader().getMember()).isEqualTo("n1");
  }

  @Test
  void isForwardedWhenNodeJustLostLeadership() {
    AtomicInteger proposals = new AtomicInteger();
    follower.standing = TestNode.leading("n2");
    follower.log =
        (command, deadline) -> {
          proposals.incrementAndGet();
          follower.standing = TestNode.following(Optional.of("n1"));
          return CompletableFuture.completedFuture(
              new Proposal.NotProposed(Reason.NOT_LEADER, "stepped down", Duration.ZERO));
        };
    assertThat(follower.facts().put(put("desired/a").build()).getHeader().getMember())
        .isEqualTo("n1");
    assertThat(proposals).hasValue(1);
  }

  @Test
  void isForwardedAgainAfterALeadershipTransferRejectedIt() {
    AtomicInteger proposals = new AtomicInteger();
    var log = leader.log;
    leader.log =
        (command, deadline) -> {
          proposals.incrementAndGet();
          leader.log = log;
          return CompletableFuture.completedFuture(
              new Proposal.NotProposed(Reason.NOT_LEADER, "is stepping down", Duration.ZERO));
        };
    assertThat(follower.facts().put(put("desired/a").build()).getRevision()).isEqualTo(1);
    assertThat(proposals).hasValue(1);
  }

  @Test
  void waitsAtTheFirstLeaderUntilTheClusterIsFormed() {
    var log = leader.log;
    leader.log =
        (command, deadline) -> {
          leader.log = log;
          return CompletableFuture.completedFuture(Proposal.NotProposed.NOT_FORMED);
        };
    assertThat(follower.facts().put(put("desired/a").build()).getRevision()).isEqualTo(1);
  }

  @Test
  void withoutLeaderFailsDefinitelyWithinDeadline() {
    follower.standing = TestNode.following(Optional.empty());
    follower.passAtEachRetry(Duration.ofSeconds(1));

    Refused refused = Refused.by(() -> follower.facts().put(put("desired/a").build()));

    assertThat(refused.reason()).isEqualTo(Reason.NO_QUORUM);
    assertThat(refused.metadata("mayHaveHappened")).isEqualTo("false");
  }

  @Test
  void stoppingNodeDoesNotWaitForLeader() {
    follower.standing = TestNode.following(Optional.empty());
    CompletableFuture<Refused> refused =
        CompletableFuture.supplyAsync(
            () -> Refused.by(() -> follower.facts().put(put("desired/a").build())));
    awaitRetry();

    // The node's clock stands still, so the grace ends before the deadline. This call is not cut.
    follower.server().close(Duration.ofSeconds(30));
    assertThat(refused.join().reason()).isEqualTo(Reason.NO_QUORUM);
    assertThat(refused.join().metadata("mayHaveHappened")).isEqualTo("false");
  }

  /** The leader may be behind a cut link, and this node would wait for it as long as it may. */
  @Test
  void shutdownWhileAwaitingLeaderYieldsUnknownOutcome() throws Exception {
    CountDownLatch proposed = new CountDownLatch(1);
    leader.log =
        (command, deadline) -> {
          proposed.countDown();
          return new CompletableFuture<>();
        };
    CompletableFuture<Refused> refused =
        CompletableFuture.supplyAsync(
            () -> Refused.by(() -> follower.facts().put(put("desired/a").build())));
    assertThat(proposed.await(30, TimeUnit.SECONDS)).isTrue();
    follower.server().close();
    assertThat(refused.join().reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    assertThat(refused.join().metadata("mayHaveHappened")).isEqualTo("true");
  }

  /** Returns once a call waits for a leader at the follower. */
  private void awaitRetry() {
    CompletableFuture<Void> retried = new CompletableFuture<>();
    follower.onRetry = () -> retried.complete(null);
    assertThat(retried).succeedsWithin(Duration.ofSeconds(30));
  }

  @Test
  void unsentWriteIsRetriedAndFailsDefinitely() throws IOException {
    NodeAddress nobody = new NodeAddress("n3", "127.0.0.1:" + FreePorts.find(), "127.0.0.1:2");
    try (TestNode lost = TestNode.formed("n4", nobody)) {
      lost.standing = TestNode.following(Optional.of("n3"));
      lost.passAtEachRetry(Duration.ofSeconds(1));

      Refused refused = Refused.by(() -> lost.facts().put(put("desired/a").build()));

      assertThat(refused.reason()).isEqualTo(Reason.NO_QUORUM);
      assertThat(refused.metadata("leader")).isEqualTo("n3");
    }
  }

  /** The proof of a node is valid only at the node that it was made for. */
  private TestNode followerWithWrongAddress() throws IOException {
    NodeAddress wrong = new NodeAddress("n3", leader.address().api(), "127.0.0.1:2");
    TestNode node = TestNode.formed("n4", wrong, leader.address());
    node.standing = TestNode.following(Optional.of("n3"));
    return node;
  }

  @Test
  void aFailedPeerAuthenticationIsNotBlamedOnTheClient() throws IOException {
    try (TestNode node = followerWithWrongAddress()) {
      Refused refused = Refused.by(() -> node.facts().put(put("desired/a").build()));

      assertThat(refused.status().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
      assertThat(refused.status().getDescription()).contains("wrong cluster secret");
      assertThat(refused.reason()).isEqualTo(Reason.NO_QUORUM);
      assertThat(refused.metadata("mayHaveHappened")).isEqualTo("false");
    }
  }

  @Test
  void anIdleFollowerIsNotReadyWhileItCannotCallTheLeader() throws IOException {
    try (TestNode node = followerWithWrongAddress()) {
      await()
          .atMost(Duration.ofSeconds(30))
          .untilAsserted(() ->
              assertThat(obstacleASecondLater(node)).contains("leader n3", "wrong cluster secret"));

      node.standing = TestNode.following(Optional.of("n1"));

      await().atMost(Duration.ofSeconds(30)).until(() -> obstacleASecondLater(node).isEmpty());
    }
  }

  private static String obstacleASecondLater(TestNode node) {
    node.nanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
    return node.server().readiness().obstacle().orElse("");
  }

  @Test
  void lostResponseYieldsUnknownOutcome() {
    leader.log =
        (command, deadline) -> {
          leader.decide(command);
          leader.server().close();
          return new CompletableFuture<>();
        };
    Refused refused = Refused.by(() -> follower.facts().put(put("desired/a").build()));
    assertThat(refused.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    assertThat(refused.metadata("mayHaveHappened")).isEqualTo("true");
    assertThat(refused.status().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
  }

  private static void followLate(TestNode node, String leader) {
    node.nanos.addAndGet(ALMOST_FIVE_SECONDS);
    node.standing = TestNode.following(Optional.of(leader));
  }

  @Test
  void responseTimeoutYieldsUnknownOutcome() {
    leader.log = (command, deadline) -> new CompletableFuture<>();
    follower.standing = TestNode.following(Optional.empty());
    follower.onNextRetry(() -> followLate(follower, "n1"));
    Refused refused = Refused.by(() -> follower.facts().put(put("desired/a").build()));
    assertThat(refused.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    assertThat(refused.status().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED);
  }

  @Test
  void leaderThatAcceptsButStaysSilentFailsDefinitely() throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      NodeAddress mute = new NodeAddress("n3", "127.0.0.1:" + silent.getLocalPort(), "127.0.0.1:2");
      try (TestNode asking = TestNode.formed("n4", mute)) {
        asking.standing = TestNode.following(Optional.empty());
        asking.onRetry = () -> followLate(asking, "n3");
        Refused refused = Refused.by(() -> asking.facts().put(put("desired/a").build()));
        assertThat(refused.reason()).isEqualTo(Reason.NO_QUORUM);
        assertThat(refused.metadata("mayHaveHappened")).isEqualTo("false");
      }
    }
  }
}
