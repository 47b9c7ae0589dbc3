// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static dev.stele.server.testing.RawClient.body;
import static dev.stele.server.testing.RawClient.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseRevokeRequest;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.server.port.StateStore;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.BlockingClientCall;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A follower answers writes while the leader cannot apply them, and so cannot respond. */
@Tag("integration")
final class FollowerAnswersTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private static volatile CompletableFuture<?> leaderMayApply =
      CompletableFuture.completedFuture(0);
  private static volatile int leader = -1;
  private static int follower;
  private static LocalCluster cluster;
  private static RawClient atLeader;
  private static RawClient atFollower;
  private static RawLeases leases;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3,
            Map.of(
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "web.listen",
                LocalCluster.FREE_PORT,
                "raft.election-timeout-min",
                "1s",
                "raft.election-timeout-max",
                "2s"),
            node -> store -> gated(node, store));
    leader = cluster.awaitLeader(MAX_WAIT);
    follower = (leader + 1) % 3;
    atLeader = new RawClient(cluster.endpoints().get(leader));
    atFollower = new RawClient(cluster.endpoints().get(follower));
    leases = new RawLeases(cluster.endpoints().get(follower));
    atFollower.put("config/first", "x");
  }

  @AfterAll
  static void stop() {
    leases.close();
    atFollower.close();
    atLeader.close();
    cluster.close();
  }

  private static StateStore gated(int node, StateStore store) {
    return (StateStore)
        Proxy.newProxyInstance(
            StateStore.class.getClassLoader(),
            new Class<?>[] {StateStore.class},
            (proxy, method, arguments) -> {
              if (node == leader && method.getName().equals("commit")) {
                leaderMayApply.join();
              }
              return method.invoke(store, arguments);
            });
  }

  private static <T> T beforeTheLeader(Callable<T> write) throws Exception {
    // A linearizable read, so that the leader has applied all earlier writes.
    atLeader.get("config/first");
    leaderMayApply = new CompletableFuture<>();
    try {
      return write.call();
    } finally {
      leaderMayApply.complete(null);
    }
  }

  private static PutRequest.Builder put(String key) {
    return PutRequest.newBuilder().setKey(utf8(key)).setBody(body("x"));
  }

  private static PutResponse bare(PutResponse response) {
    return response.toBuilder().clearHeader().clearDuplicate().build();
  }

  @Test
  void theFollowerCountsItsAnswersAndCommits() throws Exception {
    beforeTheLeader(() -> atFollower.put(put("config/counted").build(), MAX_WAIT));

    assertThat(followerMetrics()).containsPattern("stele_api_follower_answers_total\\S* [1-9]");
    // The leader's commit index can arrive before an announcement does.
    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() -> {
          atFollower.put("config/counted", "x");
          assertThat(followerMetrics())
              .containsPattern("stele_raft_announced_commits_total\\S* [1-9]");
        });
  }

  private static String followerMetrics() throws Exception {
    URI uri = URI.create("http://" + cluster.node(follower).httpAddress() + "/metrics");
    try (HttpClient http = HttpClient.newHttpClient()) {
      return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
          .body();
    }
  }

  @Test
  void aWriteAndItsRetryGetTheResponseOfTheLeader() throws Exception {
    ResponseHeader known = atLeader.get("config/first").getHeader();
    PutRequest.Builder put = put("config/once");
    put.getHeaderBuilder()
        .setClusterId(known.getClusterId())
        .setEpoch(known.getEpoch())
        .getSessionBuilder()
        .setId(utf8("sixteen-bytes-id"))
        .setSequence(1)
        .setAcknowledgedBelow(1)
        .setStoreTimeMillis(known.getStoreTimeMillis());

    PutResponse first = beforeTheLeader(() -> atFollower.put(put.build(), MAX_WAIT));
    assertThat(atFollower.getLocal("config/once").hasFact()).isTrue();
    PutResponse retry = beforeTheLeader(() -> atFollower.put(put.build(), MAX_WAIT));

    assertThat(first.getHeader().getRevision()).isGreaterThanOrEqualTo(first.getRevision());
    assertThat(List.of(first.getDuplicate(), retry.getDuplicate())).containsExactly(false, true);
    assertThat(bare(first))
        .isEqualTo(bare(retry))
        .isEqualTo(bare(atLeader.put(put.build(), MAX_WAIT)));
  }

  @Test
  void aRefusalByTheLogEqualsThatOfTheLeader() throws Exception {
    PutRequest put = put("config/first").setIfAbsent(true).build();

    StatusRuntimeException own = beforeTheLeader(() -> refusal(atFollower, put));

    assertThat(RawClient.reason(own)).isEqualTo("ALREADY_EXISTS");
    assertThat(StatusProto.fromThrowable(own))
        .isEqualTo(StatusProto.fromThrowable(refusal(atLeader, put)));
  }

  private static StatusRuntimeException refusal(RawClient node, PutRequest put) {
    return catchThrowableOfType(StatusRuntimeException.class, () -> node.put(put, MAX_WAIT));
  }

  @Test
  void transactionsDeletesAndJson() throws Exception {
    Operation.Builder operation = Operation.newBuilder();
    operation.getPutBuilder().setKey(utf8("config/txn")).setBody(body("x"));
    TxnRequest txn = TxnRequest.newBuilder().addThen(operation).build();
    HttpRequest json =
        HttpRequest.newBuilder(
                URI.create("http://" + cluster.webEndpoints().get(follower) + "/v1/facts/put"))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString("{\"key\":\"desired/a\",\"body\":{}}"))
            .build();

    assertThat(beforeTheLeader(() -> atFollower.txn(txn)).getSucceeded()).isTrue();
    assertThat(beforeTheLeader(() -> atFollower.delete("config/txn")).getDeleted()).isOne();
    try (HttpClient http = HttpClient.newHttpClient()) {
      assertThat(beforeTheLeader(() -> http.send(json, HttpResponse.BodyHandlers.ofString())))
          .returns(200, HttpResponse::statusCode);
    }
  }

  @Test
  void equalWritesOfOneBatchEachGetTheirOwnResult() throws Exception {
    BlockingClientCall<CallBatch, AnswerBatch> stream =
        PipelineGrpc.newBlockingV2Stub(leases.channel()).withDeadlineAfter(MAX_WAIT).exchange();
    CallBatch.Builder batch = CallBatch.newBuilder();
    // A third write could wait in the proposer until the leader has applied an entry of two.
    for (int id = 1; id <= 2; id++) {
      batch.addCalls(
          PipelineCall.newBuilder().setId(id).setTimeoutMillis(30_000).setPut(put("config/piped")));
    }

    List<PipelineAnswer> answers =
        beforeTheLeader(() -> {
          stream.write(batch.build());
          List<PipelineAnswer> read = new ArrayList<>();
          while (read.size() < 2) {
            read.addAll(stream.read().getAnswersList());
          }
          return read;
        });

    stream.halfClose();
    assertThat(answers).map(it -> it.getPut().getVersion()).containsExactlyInAnyOrder(1L, 2L);
  }

  @Test
  void aRenewalWaitsForAGrantOrReleaseThatTheLeaderHasNotApplied() throws Exception {
    try (RawLeases direct = new RawLeases(cluster.endpoints().get(leader))) {
      long token =
          beforeTheLeader(() -> {
            long granted = leases.await(RawLeases.request("lock", "a", 60_000)).get().getToken();
            assertRenewalTimesOut(direct, granted);
            return granted;
          });
      assertThat(direct.renew("lock", token).getTtlMillis()).isEqualTo(60_000);

      beforeTheLeader(() -> {
        leases.release("lock", token);
        assertRenewalTimesOut(direct, token);
        return token;
      });
      assertThatThrownBy(() -> direct.renew("lock", token))
          .isInstanceOfSatisfying(
              StatusRuntimeException.class,
              lost -> assertThat(RawClient.reason(lost)).isEqualTo("FENCED"));
    }
  }

  private static void assertRenewalTimesOut(RawLeases node, long token) {
    var stub = LeasesGrpc.newBlockingStub(node.channel()).withDeadlineAfter(Duration.ofMillis(200));
    var renewal = RenewLeaseRequest.newBuilder().setLease(RawLeases.ref("lock", token)).build();
    var late = catchThrowableOfType(StatusRuntimeException.class, () -> stub.renew(renewal));
    // The deadline's timers at the client and the node race with the node's refusal.
    if (late.getStatus().getCode() != Status.Code.DEADLINE_EXCEEDED) {
      assertThat(RawClient.reason(late)).isEqualTo("NO_QUORUM");
    }
  }

  @Test
  void etcdsWritesAndLeases() throws Exception {
    ManagedChannel etcd =
        NettyChannelBuilder.forTarget("dns:///" + cluster.etcdEndpoints().get(follower))
            .usePlaintext()
            .build();
    try {
      var kv = KVGrpc.newBlockingStub(etcd).withDeadlineAfter(MAX_WAIT);
      var lease = LeaseGrpc.newBlockingStub(etcd).withDeadlineAfter(MAX_WAIT);
      var grant = LeaseGrantRequest.newBuilder().setID(7).setTTL(60).build();
      var put = dev.stele.proto.etcd.PutRequest.newBuilder().setKey(utf8("k")).setLease(7).build();
      var revoke = LeaseRevokeRequest.newBuilder().setID(7).build();

      long granted = beforeTheLeader(() -> lease.leaseGrant(grant)).getHeader().getRevision();
      long written = beforeTheLeader(() -> kv.put(put)).getHeader().getRevision();
      long revoked = beforeTheLeader(() -> lease.leaseRevoke(revoke)).getHeader().getRevision();

      assertThat(List.of(written, revoked)).containsExactly(granted + 1, granted + 2);
    } finally {
      etcd.shutdownNow();
    }
  }

  /** Otherwise the leader could admit the caller's next write under the former policy. */
  @Test
  void onlyTheLeaderAcknowledgesAPolicy() throws Exception {
    KindPolicy policy = KindPolicy.newBuilder().setBodyType(KindPolicy.BodyType.JSON).build();

    CompletableFuture<PutResponse> response =
        beforeTheLeader(() -> {
          CompletableFuture<PutResponse> sent =
              CompletableFuture.supplyAsync(
                  () -> atFollower.putBytes("kind/fresh", policy.toByteString()));
          await().atMost(MAX_WAIT).until(() -> atFollower.getLocal("kind/fresh").hasFact());
          return sent;
        });

    assertThat(response.join().getHeader().getMember()).isEqualTo("n" + leader);
  }
}
