// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.server.testing.LocalCluster;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node without permissions, whose only connection is busy. */
@Tag("integration")
final class FullNodeTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final String DROPPED = "stele_api_dropped_connections_total{cause=\"%s\"";
  private static final List<AutoCloseable> opened = new ArrayList<>();

  private static LocalCluster cluster;

  @BeforeAll
  static void fill() throws InterruptedException {
    cluster =
        LocalCluster.start(
            1,
            Map.of(
                "api.max-connections", "1",
                "etcd.listen", LocalCluster.FREE_PORT,
                "http.listen", LocalCluster.FREE_PORT));
    HealthGrpc.newBlockingStub(connect()).watch(HealthCheckRequest.getDefaultInstance()).next();
  }

  @AfterAll
  static void stop() throws Exception {
    for (AutoCloseable each : opened) {
      each.close();
    }
    cluster.close();
  }

  private static ManagedChannel connect() {
    ManagedChannel channel =
        ManagedChannelBuilder.forTarget(cluster.endpoints().get(0)).usePlaintext().build();
    opened.add(channel::shutdownNow);
    return channel;
  }

  private static int port(String address) {
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  private static double metric(String prefix) throws IOException {
    try (RawHttp http = RawHttp.connect(cluster.node(0).httpAddress().port())) {
      return http.readBody(http.open("/metrics", Map.of()))
          .lines()
          .filter(line -> line.startsWith(prefix))
          .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
          .sum();
    }
  }

  /** They use every endpoint that answers, and do not retry "too many requests" at another. */
  @Test
  void etcdClientsAreNotAnswered() throws IOException {
    double before = metric(DROPPED.formatted("full"));
    try (RawHttp http = RawHttp.connect(port(cluster.etcdEndpoints().get(0)))) {
      assertThatThrownBy(() -> http.open("/version", Map.of())).isInstanceOf(IOException.class);
    }
    assertThat(metric(DROPPED.formatted("full"))).isGreaterThan(before);
  }

  @Test
  void aRefusalIsNotBlamedOnMemory() throws IOException {
    assertThatThrownBy(
            () -> FactsGrpc.newBlockingStub(connect()).get(GetRequest.getDefaultInstance()))
        .hasMessageContaining("no capacity for more connections");
    assertThat(metric("stele_memory_rejections_total")).isZero();
  }

  /** After an answer, a client would open a pipeline, whose refusal leaves its writes in doubt. */
  @Test
  void helloIsRefused() {
    assertThatThrownBy(
            () -> ClusterGrpc.newBlockingStub(connect()).hello(HelloRequest.getDefaultInstance()))
        .hasMessageContaining("no capacity for more connections");
  }

  @Test
  void theRaftPortCountsWhatItCloses() throws IOException {
    for (int i = 0; i < 64; i++) {
      opened.add(new Socket(InetAddress.getLoopbackAddress(), port(cluster.address(0).raft())));
    }
    await().atMost(TIMEOUT).until(() -> metric(DROPPED.formatted("raft")) > 0);
  }
}
