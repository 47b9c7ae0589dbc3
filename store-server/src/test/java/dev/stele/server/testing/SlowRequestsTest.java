// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.Uninterruptibles;
import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.SlowCall;
import dev.stele.proto.v1.SlowRequest;
import dev.stele.proto.v1.StageTime;
import dev.stele.server.port.StateStore;
import io.grpc.ManagedChannel;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Every protocol's calls to a follower show the stage in which they were slow. */
@Tag("integration")
final class SlowRequestsTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);
  private static final long DELAY_MICROS = 60_000;

  private static LocalCluster cluster;
  private static int follower;
  private static ManagedChannel api;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3,
            Map.of(
                "log.slow",
                "1ms",
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "web.listen",
                LocalCluster.FREE_PORT,
                "raft.election-timeout-min",
                "2s",
                "raft.election-timeout-max",
                "5s"),
            node -> SlowRequestsTest::slowToApply);
    follower = (cluster.awaitLeader(MAX_WAIT) + 1) % 3;
    api = channel(cluster.endpoints());
  }

  @AfterAll
  static void stop() {
    api.shutdownNow();
    cluster.close();
  }

  private static StateStore slowToApply(StateStore store) {
    return (StateStore)
        Proxy.newProxyInstance(
            StateStore.class.getClassLoader(),
            new Class<?>[] {StateStore.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("commit")) {
                Uninterruptibles.sleepUninterruptibly(DELAY_MICROS, TimeUnit.MICROSECONDS);
              }
              return method.invoke(store, arguments);
            });
  }

  private static ManagedChannel channel(List<String> endpoints) {
    return NettyChannelBuilder.forTarget("dns:///" + endpoints.get(follower))
        .usePlaintext()
        .build();
  }

  private static List<SlowCall> listed(String key) {
    return DiagnosticsGrpc.newBlockingStub(api)
        .slow(SlowRequest.getDefaultInstance())
        .getCallsList()
        .stream()
        .filter(call -> call.getKey().endsWith(key))
        .toList();
  }

  private static Map<String, Long> stages(String method, String key, String outcome) {
    // A follower that answers a write itself records it once the leader has sent its stages.
    List<SlowCall> calls = await().atMost(MAX_WAIT).until(() -> listed(key), it -> !it.isEmpty());
    assertThat(calls).hasSize(1);
    SlowCall call = calls.get(0);
    assertThat(List.of(call.getNode(), call.getMethod(), call.getOutcome()))
        .containsExactly("n" + follower, method, outcome);
    assertThat(call.getStagesList().stream().mapToLong(StageTime::getMicros).sum())
        .isEqualTo(call.getMicros());
    return call.getStagesList().stream()
        .collect(Collectors.toMap(StageTime::getStage, StageTime::getMicros));
  }

  private static void assertSlowToApply(String method, String key, String outcome) {
    Map<String, Long> stages = stages(method, key, outcome);
    // The call can end at the follower before the leader's last stage does. The leader's stages
    // then leave no time for "forward".
    assertThat(stages).containsKeys("commit", "apply");
    assertThat(stages.get("apply")).isGreaterThanOrEqualTo(DELAY_MICROS / 2);
  }

  private static DeleteRequest delete(String key) {
    return DeleteRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).setIfRevision(1).build();
  }

  @Test
  void aUnaryWrite() {
    try (RawClient client = new RawClient(cluster.endpoints().get(follower))) {
      client.put("config/unary", "x");
    }
    assertSlowToApply("stele.v1.Facts/Put", "config/unary", "OK");
  }

  @Test
  void aPipelinedWriteThatTheLogRejects() throws InterruptedException, StatusException {
    BlockingClientCall<CallBatch, AnswerBatch> stream =
        PipelineGrpc.newBlockingV2Stub(api).withDeadlineAfter(MAX_WAIT).exchange();
    stream.write(
        CallBatch.newBuilder()
            .addCalls(
                PipelineCall.newBuilder()
                    .setId(1)
                    .setTimeoutMillis(30_000)
                    .setDelete(delete("config/piped")))
            .build());
    assertThat(stream.read().getAnswers(0).hasRefused()).isTrue();
    stream.halfClose();

    assertSlowToApply("stele.v1.Facts/Delete", "config/piped", "COMPARE_FAILED");
  }

  @Test
  void aJsonWrite() throws IOException, InterruptedException {
    HttpRequest put =
        HttpRequest.newBuilder(
                URI.create("http://" + cluster.webEndpoints().get(follower) + "/v1/facts/put"))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Content-Type", "application/json")
            .POST(
                HttpRequest.BodyPublishers.ofString(
                    "{\"key\":\"desired/json\",\"body\":{\"replicas\":1}}"))
            .build();
    HttpClient.newHttpClient().send(put, HttpResponse.BodyHandlers.discarding());

    assertSlowToApply("stele.v1.Facts/Put", "desired/json", "OK");
  }

  @Test
  void anEtcdWriteAndAReadThatWaitsForIt() {
    ManagedChannel etcd = channel(cluster.etcdEndpoints());
    try {
      KVGrpc.KVBlockingStub kv = KVGrpc.newBlockingStub(etcd).withDeadlineAfter(MAX_WAIT);
      assertThat(
              kv.put(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("written")).build())
                  .hasHeader())
          .isTrue();
      RangeRequest range =
          RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("streamed")).build();
      // On a fast machine, a read can stay below the threshold.
      await()
          .atMost(MAX_WAIT)
          .untilAsserted(() -> {
            assertThat(kv.rangeStream(range)).toIterable().isNotEmpty();
            assertThat(listed("streamed")).isNotEmpty();
          });
    } finally {
      etcd.shutdownNow();
    }

    assertSlowToApply("etcdserverpb.KV/Put", "written", "OK");
    assertThat(stages("etcdserverpb.KV/RangeStream", "streamed", "OK"))
        .containsKeys("confirm", "thread", "read");
  }

  @Test
  void aWaitForALeaseDoesNotCount() {
    LeasesGrpc.LeasesBlockingStub leases =
        LeasesGrpc.newBlockingStub(api).withDeadlineAfter(MAX_WAIT);
    AcquireLeaseRequest.Builder acquire =
        AcquireLeaseRequest.newBuilder().setName("held").setTtlMillis(60_000);
    assertThat(leases.acquire(acquire.setHolder("a").build()).getToken()).isPositive();
    long startNanos = System.nanoTime();
    assertThatThrownBy(() -> leases.acquire(acquire.setHolder("b").setWaitMillis(1_000).build()))
        .isInstanceOf(StatusRuntimeException.class);
    long micros = (System.nanoTime() - startNanos) / 1_000;

    assertThat(micros).isGreaterThan(900_000);
    assertThat(listed("lease/held"))
        .isNotEmpty()
        .noneMatch(call -> !call.getOutcome().equals("OK") && call.getMicros() > micros - 500_000);
  }
}
