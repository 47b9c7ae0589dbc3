// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.lease;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.server.api.grpc.LeaseKeepAlives;
import dev.stele.server.api.grpc.parse.LeaseParser;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.Renewal;
import dev.stele.server.peer.RenewalForwarder;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.Vote;
import dev.stele.server.transport.call.Credentials;
import io.grpc.ClientInterceptors;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A follower relays its clients' lease renewals to the leader. */
@Tag("integration")
final class RenewalForwarderTest {
  private static final Duration SOON = Duration.ofSeconds(30);

  private final BlockingQueue<CompletableFuture<Renewal>> held = new LinkedBlockingQueue<>();
  private final List<KeepAliveCall> calls = new ArrayList<>();
  private TestNode leader;
  private TestNode successor;
  private TestNode follower;

  @BeforeEach
  void start() throws IOException {
    leader = TestNode.formed("n1");
    successor = TestNode.formed("n3");
    follower = TestNode.formed("n2", leader.address(), successor.address());
    follower.standing = TestNode.following(Optional.of("n1"));
  }

  @AfterEach
  void stop() {
    calls.forEach(KeepAliveCall::close);
    List.of(follower, leader, successor).forEach(TestNode::close);
    assertThat(follower.faults).isEmpty();
    assertThat(follower.leases.renewalsAsked).hasValue(0);
  }

  private KeepAliveCall open() {
    KeepAliveCall call = KeepAliveCall.open(follower.channel());
    calls.add(call);
    return call;
  }

  private void holdAnswers() {
    leader.leases.renewals =
        asked -> {
          CompletableFuture<Renewal> renewal = new CompletableFuture<>();
          held.add(renewal);
          return renewal;
        };
  }

  private CompletableFuture<Renewal> nextHeld() throws InterruptedException {
    CompletableFuture<Renewal> renewal = held.poll(SOON.toSeconds(), TimeUnit.SECONDS);
    assertThat(renewal).as("a renewal at the leader").isNotNull();
    return renewal;
  }

  private double relayed() {
    return follower.meters.counter("stele.lease.renewals.relayed").count();
  }

  private static Refused refusal(KeepAliveCall call) {
    KeepAliveCall.End end = call.end();
    return Refused.of(end.status(), end.trailers()).orElseThrow();
  }

  @Test
  void eachClientGetsTheLeadersAnswerInItsOwnBatch() {
    leader.leases.renewals =
        asked ->
            CompletableFuture.completedFuture(
                switch (asked.name()) {
                  case "mine" -> new Renewal.Renewed(7_000);
                  case "theirs" -> new Renewal.Lost("its token is 9");
                  default -> new Renewal.NotConfirmed(Reason.NOT_LEADER, "not ready");
                });
    KeepAliveCall mine = open().send(5, lease("mine", 3));
    KeepAliveCall theirs = open().send(5, lease("theirs", 4));
    KeepAliveCall unsure = open().send(6, lease("unsure", 5));
    KeepAliveResponse renewed = mine.next();
    assertThat(renewed.getBatch()).isEqualTo(5);
    assertThat(renewed.getHeader().getMember()).isEqualTo("n2");
    assertThat(renewed.getRenewals(0).getLease()).isEqualTo(lease("mine", 3));
    assertThat(renewed.getRenewals(0).getRenewedTtlMillis()).isEqualTo(7_000);
    assertThat(theirs.next().getRenewals(0).getLost()).isEqualTo("its token is 9");
    assertThat(unsure.next().getRenewals(0).getNotConfirmed()).contains("not ready");
  }

  @Test
  void eachRenewalCarriesTheFollowersCurrentVote() {
    KeepAliveCall call = open();
    for (Optional<Vote> vote :
        List.of(
            Optional.of(new Vote("n2~b", 7, "h")),
            Optional.of(new Vote("n2~b", 8, "h")),
            Optional.<Vote>empty())) {
      follower.vote = vote;
      assertThat(call.send(1, lease("mine", 3)).next().getRenewals(0).hasRenewedTtlMillis())
          .isTrue();
      assertThat(leader.leases.lastVote).isEqualTo(vote);
    }
  }

  @Test
  void nodeCannotVoteForAnother() {
    follower.vote = Optional.of(new Vote("n3", 7, "h"));
    assertThat(open().send(1, lease("mine", 3)).next().getRenewals(0).hasRenewedTtlMillis())
        .isTrue();
    assertThat(leader.leases.lastVote).isEmpty();
  }

  @Test
  void allClientsShareOneStreamAndItsBackpressure() {
    holdAnswers();
    for (int client = 0; client < 15; client++) {
      KeepAliveRequest.Builder request = KeepAliveRequest.newBuilder();
      for (int i = 0; i < LeaseParser.KEEP_ALIVE_MAX_LEASES; i++) {
        // Every client also renews leases that another one renews.
        request.addLeases(lease("lease-" + (client * 900 + i), 1));
      }
      open().send(request.build());
    }
    await().atMost(SOON).until(() -> relayed() == 15_000 && held.size() >= 9_000);
    // With a stream for each client, the leader would take all renewals at once.
    await()
        .during(Duration.ofMillis(200))
        .until(() -> held.size() <= LeaseKeepAlives.STREAM_MAX_RENEWALS);
    leader.leases.renewals = asked -> CompletableFuture.completedFuture(new Renewal.Renewed(1_000));
    held.forEach(renewal -> renewal.complete(new Renewal.Renewed(1_000)));
    for (KeepAliveCall call : calls) {
      List<dev.stele.proto.v1.Renewal> answers = new ArrayList<>();
      while (answers.size() < LeaseParser.KEEP_ALIVE_MAX_LEASES) {
        answers.addAll(call.next().getRenewalsList());
      }
      assertThat(answers).allMatch(dev.stele.proto.v1.Renewal::hasRenewedTtlMillis);
    }
  }

  @Test
  void aRenewalIsNeverAnsweredByOneThatReachedTheLeaderEarlier() throws InterruptedException {
    holdAnswers();
    KeepAliveCall call = open().send(1, lease("a", 1));
    CompletableFuture<Renewal> first = nextHeld();
    call.send(2, lease("a", 1));
    CompletableFuture<Renewal> second = nextHeld();
    first.complete(new Renewal.Renewed(1_000));
    KeepAliveResponse early = call.next();
    second.complete(new Renewal.Lost("expired"));
    KeepAliveResponse late = call.next();
    assertThat(early.getBatch()).isEqualTo(1);
    assertThat(late.getBatch()).isEqualTo(2);
    assertThat(late.getRenewals(0).getLost()).isEqualTo("expired");
  }

  @Test
  void anOpenStreamFollowsANewLeader() {
    KeepAliveCall call = open().send(1, lease("a", 1));
    assertThat(call.next().getRenewals(0).hasRenewedTtlMillis()).isTrue();
    follower.standing = TestNode.following(Optional.of("n3"));
    assertThat(call.send(2, lease("a", 1)).next().getRenewals(0).hasRenewedTtlMillis()).isTrue();
    assertThat(leader.leases.renewalsAsked).hasValue(1);
    assertThat(successor.leases.renewalsAsked).hasValue(1);
  }

  @Test
  void aSilentLeaderEndsTheWaitingStreamsAndTheNextRenewalTriesAgain() throws InterruptedException {
    holdAnswers();
    KeepAliveCall waiting = open().send(1, lease("a", 1));
    CompletableFuture<Renewal> unanswered = nextHeld();
    follower.nanos.addAndGet(RenewalForwarder.TIMEOUT.toNanos());
    Refused refused = refusal(waiting);
    assertThat(refused.reason()).isEqualTo(Reason.NOT_LEADER);
    assertThat(refused.status().getDescription()).contains("n1, which did not answer within 4 s");
    unanswered.complete(new Renewal.Lost("too late"));
    KeepAliveCall next = open().send(1, lease("a", 1));
    nextHeld().complete(new Renewal.Renewed(1_000));
    assertThat(next.next().getRenewals(0).getRenewedTtlMillis()).isEqualTo(1_000);
  }

  @Test
  void aRenewalIsRelayedOnlyOnce() {
    KeepAliveCall relayed =
        KeepAliveCall.open(
            ClientInterceptors.intercept(
                follower.channel(),
                MetadataUtils.newAttachHeadersInterceptor(
                    Credentials.of(new PeerIdentity("n3", TestNode.SECRET), follower.id))));
    assertThat(refusal(relayed.send(1, lease("a", 1))).reason()).isEqualTo(Reason.NOT_LEADER);
    assertThat(leader.leases.renewalsAsked).hasValue(0);
  }

  private static void permit(TestNode node, String place, String body) {
    Command put =
        new Put(
            Key.of("stele-auth/" + place),
            Bytes.utf8(body),
            Expect.ANYTHING,
            Optional.empty(),
            List.of());
    assertThat(node.decide(new CallerCommand(new Principal("n1", Principal.Kind.NODE, ""), put)))
        .isNotInstanceOf(Refusal.class);
  }

  /** Lets anonymous callers renew the leases under {@code old/} and no others. */
  private void enforcePermissions() {
    for (TestNode node : List.of(leader, follower)) {
      node.decide(new RaiseFeatureLevel(2));
      node.decide(new RaiseFeatureLevel(3));
      permit(node, "role/holder", "write lease/old/");
      permit(node, "grant/holder", "role holder\nname anonymous");
      permit(node, "grant/admin", "role admin\nname spiffe://test/client/admin");
      permit(node, "mode", "enforce");
    }
  }

  @Test
  void aLaggingFollowerChecksRightsByTheCommittedPermissions() {
    enforcePermissions();
    follower.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            permit(follower, "role/holder", "write lease/new/");
            return super.linearizable(deadlineNanos);
          }
        };
    KeepAliveCall revoked = open().send(1, lease("old/a", 1));
    assertThat(revoked.next().getRenewals(0).getLost())
        .isEqualTo("anonymous may not write lease/old/a");
    assertThat(leader.leases.renewalsAsked).hasValue(0);
    assertThat(open().send(1, lease("new/a", 1)).next().getRenewals(0).hasRenewedTtlMillis())
        .isTrue();
  }

  @Test
  void aFollowerThatCannotConfirmThePermissionsRelaysNothing() {
    enforcePermissions();
    follower.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            return CompletableFuture.completedFuture(
                new ReadIndex.Denied(Reason.NO_QUORUM, "no quorum"));
          }
        };
    assertThat(refusal(open().send(1, lease("old/a", 1))).reason()).isEqualTo(Reason.NOT_LEADER);
    assertThat(leader.leases.renewalsAsked).hasValue(0);
  }
}
