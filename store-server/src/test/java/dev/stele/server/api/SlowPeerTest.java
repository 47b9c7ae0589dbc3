// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.etcd.MemberListRequest;
import dev.stele.proto.etcd.MemberListResponse;
import dev.stele.proto.peer.v1.EtcdMemberRequest;
import dev.stele.proto.peer.v1.EtcdMemberResponse;
import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.WatchersRequest;
import dev.stele.proto.peer.v1.WatchersResponse;
import dev.stele.proto.v1.AwaitAppliedRequest;
import dev.stele.proto.v1.AwaitAppliedResponse;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.server.api.etcd.EtcdHeaders;
import dev.stele.server.api.etcd.member.EtcdMembers;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.watch.NamedWatchers.Seat;
import dev.stele.server.watch.Selector;
import dev.stele.server.watch.WatcherName;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A peer that needs over a second gets that time from the callers that have it. */
@Tag("integration")
final class SlowPeerTest {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final String URL = "http://n2:2379";

  private final EventLoops loops = new EventLoops("stele-api", 1);
  private volatile boolean hung;
  private volatile long latencyMillis = 1_200;
  private volatile String url = URL;
  private Server peer;
  private TestNode node;
  private PeerClient peers;

  @BeforeEach
  void start() throws IOException {
    peer =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .directExecutor()
            .addService(
                new PeerGrpc.PeerImplBase() {
                  @Override
                  public void watchers(WatchersRequest query, StreamObserver<WatchersResponse> to) {
                    respondLate(to, WatchersResponse.getDefaultInstance());
                  }
                })
            .addService(
                new EtcdPeerGrpc.EtcdPeerImplBase() {
                  @Override
                  public void member(
                      EtcdMemberRequest query, StreamObserver<EtcdMemberResponse> to) {
                    respondLate(to, EtcdMemberResponse.newBuilder().addClientUrls(url).build());
                  }
                })
            .build()
            .start();
    node = TestNode.formed("n1", new NodeAddress("n2", "127.0.0.1:" + peer.getPort(), "h:1"));
    peers =
        new PeerClient(loops, node.context.ticker(), node.context.identity(), node.context.tls());
  }

  private <R> void respondLate(StreamObserver<R> to, R response) {
    Runnable respond =
        () -> {
          to.onNext(response);
          to.onCompleted();
        };
    if (!hung) {
      Future<?> unused = loops.timer().schedule(respond, latencyMillis, TimeUnit.MILLISECONDS);
    }
  }

  @AfterEach
  void stop() throws InterruptedException {
    peers.close();
    node.close();
    peer.shutdownNow().awaitTermination();
    loops.close();
  }

  @Test
  void awaitAppliedHearsASlowPeer() {
    node.facts().put(Requests.put("desired/a").build());
    ((Seat) node.named.open(new WatcherName("a", 1), Selector.ALL, Share.EXEMPT)).report(1, "");

    AwaitAppliedResponse response =
        WatchGrpc.newBlockingStub(node.channel())
            .withDeadlineAfter(LONG.toSeconds(), TimeUnit.SECONDS)
            .awaitApplied(AwaitAppliedRequest.newBuilder().setRevision(1).build());

    assertThat(response.getOutcome()).isEqualTo(AwaitAppliedResponse.Outcome.APPLIED);
  }

  @Test
  void theFirstMemberListHasTheUrlsOfASlowPeer() {
    // A starved machine may need another attempt, for which nothing is cached.
    await().atMost(LONG).until(() -> urls(members(), call(LONG)).join(), List.of(URL)::equals);
  }

  @Test
  void aHungPeerDelaysEachMemberListOnlyAsLongAsItsCallerCanWait() {
    hung = true;
    await()
        .atMost(LONG)
        .until(() -> {
          EtcdMembers members = members();
          CompletableFuture<?> patient = urls(members, call(LONG));
          CompletableFuture.allOf(
                  urls(members, call(Duration.ofMillis(500))),
                  urls(members, call(LONG).withDefaultDeadline()))
              .join();
          return !patient.isDone();
        });
  }

  @Test
  void theFirstMemberListAfterAPeerChangesItsUrlsHasTheNewOnes() {
    latencyMillis = 20;
    await()
        .atMost(LONG)
        .until(
            () -> {
              EtcdMembers members = membersAfterAnIdleHour();
              url = "http://renamed:2379";
              return urls(members, call(LONG)).join();
            },
            List.of("http://renamed:2379")::equals);
  }

  @Test
  void aPeerThatHangsLaterStaysListedAndDoesNotDelayTheListForLong() {
    latencyMillis = 20;
    EtcdMembers members = membersAfterAnIdleHour();
    hung = true;
    // The query of the peer ends only after 8 seconds.
    assertThat(urls(members, call(LONG)))
        .succeedsWithin(Duration.ofSeconds(6))
        .isEqualTo(List.of(URL));
  }

  @Test
  void aHungPeerKeepsTheUrlsOfItsResponseUntilItsFactChanges() {
    latencyMillis = 20;
    for (int level = 2; level <= FeatureLevels.ETCD_MEMBERS; level++) {
      node.decide(new RaiseFeatureLevel(level));
    }
    recordUrl("http://older:2379");
    EtcdMembers members =
        new EtcdMembers(node.context, peers, new EtcdHeaders(node.context), "served", List.of());
    await().atMost(LONG).until(() -> urls(members, call(LONG)).join(), List.of(URL)::equals);

    hung = true;
    node.nanos.addAndGet(Duration.ofHours(1).toNanos());
    assertThat(urls(members, call(LONG)).join()).containsExactly(URL);

    recordUrl("http://newer:2379");
    node.nanos.addAndGet(Duration.ofHours(1).toNanos());
    assertThat(urls(members, call(LONG)).join()).containsExactly("http://newer:2379");
  }

  private void recordUrl(String clientUrl) {
    Member member = Member.newBuilder().setName("n2").addClientURLs(clientUrl).build();
    node.facts()
        .put(Requests.put(EtcdKeys.MEMBER_PREFIX + "n2").setBody(member.toByteString()).build());
  }

  /** Members that have learned {@link #URL} as the peer's. */
  private EtcdMembers membersAfterAnIdleHour() {
    url = URL;
    EtcdMembers members = members();
    assertThat(urls(members, call(LONG)).join()).containsExactly(URL);
    node.nanos.addAndGet(Duration.ofHours(1).toNanos());
    return members;
  }

  private EtcdMembers members() {
    return new EtcdMembers(node.context, peers, new EtcdHeaders(node.context), "", List.of());
  }

  private Call call(Duration timeout) {
    long deadlineNanos = node.context.ticker().nanos() + timeout.toNanos();
    return new Call(null, null, deadlineNanos, node.context.ticker());
  }

  private static CompletableFuture<List<String>> urls(EtcdMembers members, Call call) {
    return members
        .list(call, MemberListRequest.getDefaultInstance())
        .thenApply(result -> ((CallResult.Given<MemberListResponse>) result).message())
        .thenApply(list ->
            list.getMembersList().stream()
                .map(Member::getClientURLsList)
                .flatMap(List::stream)
                .toList());
  }
}
