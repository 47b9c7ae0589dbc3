// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.ClientsRequest;
import dev.stele.proto.v1.ConnectedClient;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.FindingsRequest;
import dev.stele.proto.v1.InspectRequest;
import dev.stele.proto.v1.InspectResponse;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.Reading;
import dev.stele.proto.v1.SlowRequest;
import dev.stele.proto.v1.SlowResponse;
import dev.stele.proto.v1.TimelineRequest;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.testing.LocalCluster;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The service on three nodes. Calls go to n0. */
@Tag("integration")
final class DiagnosticsServiceTest {
  /** A finding from a slow start lasts for a minute. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(90);

  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private static LocalCluster cluster;
  private static ManagedChannel channel;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3, Map.of("web.listen", LocalCluster.FREE_PORT, "etcd.listen", LocalCluster.FREE_PORT));
    channel = connect(0, "observer");
  }

  @AfterAll
  static void stop() {
    channel.shutdownNow();
    cluster.close();
  }

  private static ManagedChannel connect(int node, String agent) {
    return Grpc.newChannelBuilder(
            cluster.endpoints().get(node), InsecureChannelCredentials.create())
        .userAgent(agent)
        .build();
  }

  private static DiagnosticsGrpc.DiagnosticsBlockingStub diagnostics() {
    return DiagnosticsGrpc.newBlockingStub(channel).withDeadlineAfter(MAX_WAIT);
  }

  private static int post(String address, String json) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + address))
            .headers("Content-Type", "application/json", "User-Agent", "script")
            .timeout(MAX_WAIT)
            .POST(HttpRequest.BodyPublishers.ofString(json))
            .build();
    return HTTP.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
  }

  private static List<String> findings() {
    return diagnostics().findings(FindingsRequest.getDefaultInstance()).getFindingsList().stream()
        .map(each -> each.getRule() + each.getNodesList())
        .toList();
  }

  private static List<ConnectedClient> clients() {
    return diagnostics().clients(ClientsRequest.getDefaultInstance()).getClientsList();
  }

  private static void awaitClient(Predicate<ConnectedClient> wanted) {
    await().atMost(MAX_WAIT).untilAsserted(() -> assertThat(clients()).anyMatch(wanted));
  }

  @Test
  void aCutLinkIsFoundAndCallsThatWaitForItAreLimited() throws Exception {
    await().atMost(MAX_WAIT).untilAsserted(() -> assertThat(findings()).isEmpty());
    int other = cluster.awaitLeader(MAX_WAIT) == 1 ? 2 : 1;
    cluster.partition(0, other);
    try {
      await()
          .atMost(MAX_WAIT)
          .untilAsserted(() -> assertThat(findings()).contains("link-down[n0, n" + other + "]"));
      await()
          .atMost(MAX_WAIT)
          .untilAsserted(() ->
              assertThat(tooManySlowCalls())
                  .hasSize(DiagnosticsService.LISTS_MAX)
                  .allMatch(response -> response.getMissing(0).getId().equals("n" + other)));
    } finally {
      cluster.mend();
    }
  }

  /** The responses of those that succeed. */
  private static List<SlowResponse> tooManySlowCalls() throws Exception {
    List<ListenableFuture<SlowResponse>> calls = new ArrayList<>();
    for (int i = 0; i <= DiagnosticsService.LISTS_MAX; i++) {
      calls.add(DiagnosticsGrpc.newFutureStub(channel).slow(SlowRequest.getDefaultInstance()));
    }
    return Futures.successfulAsList(calls).get().stream().filter(Objects::nonNull).toList();
  }

  @Test
  void clientsOfTheHttpListenersAreListedButPeersAreNot() throws Exception {
    assertThat(post(cluster.webEndpoints().get(1) + "/v1/diagnostics/timeline", "{\"limit\":2001}"))
        .isEqualTo(400);
    assertThat(
            post(
                cluster.etcdEndpoints().get(2) + "/v3/kv/range",
                "{\"key\":\"YQ==\",\"serializable\":true}"))
        .isEqualTo(200);
    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() ->
            assertThat(clients())
                .allMatch(client ->
                    client.getReceivedBytes() > 0
                        && client.getSentBytes() > 0
                        && client.getHost().equals("127.0.0.1"))
                .filteredOn(client -> !client.getNode().equals("n0"))
                .extracting(client ->
                    List.of(
                            client.getNode(),
                            client.getProtocol(),
                            client.getUserAgent(),
                            client.getCalls(),
                            client.getRejected())
                        .toString())
                .containsExactlyInAnyOrder("[n1, json, script, 1, 1]", "[n2, etcd, script, 1, 0]"));
  }

  @Test
  void clientMemoryTracksItsReservations() {
    ManagedChannel own = connect(1, "holder");
    try {
      ClientCall<WatchRequest, WatchResponse> watch =
          own.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
      watch.start(new ClientCall.Listener<>() {}, new Metadata());
      watch.request(Integer.MAX_VALUE);
      for (int id = 1; id <= 2_000; id++) {
        WatchRequest.Builder request = WatchRequest.newBuilder();
        request
            .getCreateBuilder()
            .setWatchId(id)
            .getSelectorBuilder()
            .setPrefix(ByteString.copyFromUtf8("config/" + "x".repeat(400)));
        watch.sendMessage(request.build());
      }
      awaitClient(client ->
          client.getUserAgent().startsWith("holder") && client.getMemoryBytes() > 1 << 20);
      watch.cancel("done", null);
      awaitClient(client ->
          client.getUserAgent().startsWith("holder") && client.getMemoryBytes() < 256 << 10);
    } finally {
      own.shutdownNow();
    }
  }

  @Test
  void watchStreamsAndPipelinedCallsAreCounted() {
    ManagedChannel own = connect(1, "busy");
    try {
      ClientCall<WatchRequest, WatchResponse> watch =
          own.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
      watch.start(new ClientCall.Listener<>() {}, new Metadata());
      awaitClient(
          client -> client.getUserAgent().startsWith("busy") && client.getWatchStreams() == 1);
      watch.cancel("done", null);
      CallBatch.Builder batch = CallBatch.newBuilder();
      for (int id = 1; id <= 10; id++) {
        batch
            .addCallsBuilder()
            .setId(id)
            .getGetBuilder()
            .setKey(ByteString.copyFromUtf8("config/a"));
      }
      ClientCall<CallBatch, AnswerBatch> pipeline =
          own.newCall(PipelineGrpc.getExchangeMethod(), CallOptions.DEFAULT);
      pipeline.start(new ClientCall.Listener<>() {}, new Metadata());
      pipeline.sendMessage(batch.build());
      awaitClient(client ->
          client.getUserAgent().startsWith("busy")
              && client.getWatchStreams() == 0
              && client.getCalls() == 12);
    } finally {
      own.shutdownNow();
    }
  }

  @Test
  void theTimelineDatesAWrite() {
    long beforeMillis = System.currentTimeMillis();
    await()
        .atMost(MAX_WAIT)
        .until(
            () -> post(cluster.etcdEndpoints().get(0) + "/v3/kv/put", "{\"key\":\"YQ==\"}") == 200);
    TimelineRequest request =
        TimelineRequest.newBuilder()
            .setFromRevision(cluster.node(0).revision())
            .setLimit(2_000)
            .build();
    await().atMost(MAX_WAIT).until(() -> diagnostics().timeline(request).getPointsCount() > 0);
    long millis = diagnostics().timeline(request).getPoints(0).getTimeMillis();
    assertThat(millis).isBetween(beforeMillis, System.currentTimeMillis());
    assertThatThrownBy(() ->
            diagnostics().timeline(request.toBuilder().setFromRevision(3).setToRevision(2).build()))
        .hasMessageContaining("from_revision must be at most 2, but is 3");
  }

  @Test
  void theTimelineHasPointsBeforeChangesHaveTimes() throws Exception {
    Map<String, String> settings =
        Map.of("node.max-feature-level", "5", "etcd.listen", LocalCluster.FREE_PORT);
    try (LocalCluster earlier = LocalCluster.start(1, settings)) {
      String put = earlier.etcdEndpoints().get(0) + "/v3/kv/put";
      await().atMost(MAX_WAIT).until(() -> post(put, "{\"key\":\"YQ==\"}") == 200);
      ManagedChannel own =
          Grpc.newChannelBuilder(earlier.endpoints().get(0), InsecureChannelCredentials.create())
              .build();
      try {
        DiagnosticsGrpc.DiagnosticsBlockingStub stub = DiagnosticsGrpc.newBlockingStub(own);
        await()
            .atMost(MAX_WAIT)
            .until(() -> stub.timeline(TimelineRequest.getDefaultInstance()).getPointsCount() > 0);
      } finally {
        own.shutdownNow();
      }
    }
  }

  /** A renamed metric would silently turn its rule off. */
  @Test
  void theLeaderHasEveryReadingAndNamesItsListeners() throws Exception {
    await()
        .atMost(MAX_WAIT)
        .until(
            () -> post(cluster.etcdEndpoints().get(0) + "/v3/kv/put", "{\"key\":\"YQ==\"}") == 200);
    Set<Measure> optional = Set.of(Measure.BACKUP_AGE_SECONDS, Measure.TRACE_EXPORT_FAILING);
    List<String> expected =
        Stream.of(Measure.values())
            .filter(each -> !optional.contains(each))
            .map(Measure::key)
            .toList();
    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() -> {
          int leader = cluster.awaitLeader(MAX_WAIT);
          ManagedChannel own = connect(leader, "inspector");
          try {
            InspectResponse node =
                DiagnosticsGrpc.newBlockingStub(own).inspect(InspectRequest.getDefaultInstance());
            assertThat(node.getReadingsList()).extracting(Reading::getName).containsAll(expected);
            assertThat(node.getStatus().getWeb()).isEqualTo(cluster.webEndpoints().get(leader));
            assertThat(node.getStatus().getEtcd()).isEqualTo(cluster.etcdEndpoints().get(leader));
          } finally {
            own.shutdownNow();
          }
        });
  }
}
