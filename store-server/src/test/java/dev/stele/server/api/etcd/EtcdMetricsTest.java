// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.proto.etcd.PutRequest;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** etcd's series on two nodes, while they are healthy and after one of them has died. */
@Tag("integration")
final class EtcdMetricsTest {
  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final String PUT =
      "grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"}";

  /** They aggregate as etcd's alerts do, so a label too many or too few shows. */
  private static final String RULES =
      """
      groups:
        - name: etcd
          rules:
            - {alert: NoLeader, expr: 'etcd_server_has_leader == 0'}
            - {alert: PeerDown, expr: 'sum without (instance) (rate(etcd_network_peer_sent_failures_total[10s])) > 0'}
            - {alert: Full, expr: 'etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.9'}
            - {record: members, expr: 'sum without (instance) (etcd_server_has_leader)'}
      """;

  @TempDir private Path folder;

  private static String get(String url) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(url)).timeout(EtcdStubs.TIMEOUT).build();
    return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  /** The samples of node 0, by name and labels. */
  private static Map<String, Double> samples(LocalCluster cluster)
      throws IOException, InterruptedException {
    return get("http://" + cluster.node(0).httpAddress() + "/metrics")
        .lines()
        .filter(line -> !line.startsWith("#"))
        .collect(
            Collectors.toMap(
                line -> line.substring(0, line.lastIndexOf(' ')),
                line -> Double.valueOf(line.substring(line.lastIndexOf(' ') + 1))));
  }

  private static void eventually(ThrowingRunnable check) {
    Awaitility.await().atMost(Duration.ofSeconds(60)).ignoreExceptions().untilAsserted(check);
  }

  private static void awaitPositive(LocalCluster cluster, String... series) {
    eventually(() -> {
      Map<String, Double> samples = samples(cluster);
      for (String name : series) {
        assertThat(samples.get(name)).as(name).isPositive();
      }
    });
  }

  @Test
  void theSeriesFollowTheNodeAndHaveEtcdsLabels() throws Exception {
    Map<String, String> settings =
        Map.of("etcd.listen", LocalCluster.FREE_PORT, "storage.flush-interval", "1s");
    try (LocalCluster cluster = LocalCluster.start(2, settings);
        EtcdCaller etcd = new EtcdCaller(cluster, 0)) {
      String peer = "To=\"" + Long.toHexString(EtcdHeaders.memberId("n1")) + "\"";
      eventually(() -> etcd.put("a", "1"));
      assertThatThrownBy(() -> etcd.put("", "")).hasMessageContaining("key is not provided");
      try (var watch = etcd.watch()) {
        assertThat(watch.send(EtcdCaller.createWatch(EtcdCaller.prefix("a"))).next().getCreated())
            .isTrue();
      }
      awaitPositive(
          cluster,
          "etcd_server_has_leader",
          "etcd_server_leader_changes_seen_total",
          "etcd_mvcc_db_total_size_in_bytes",
          "etcd_mvcc_db_total_size_in_use_in_bytes",
          "etcd_server_quota_backend_bytes",
          "etcd_disk_wal_fsync_duration_seconds_bucket{le=\"5.0\"}",
          "etcd_disk_backend_commit_duration_seconds_bucket{le=\"5.0\"}",
          "etcd_network_peer_round_trip_time_seconds_bucket{" + peer + ",le=\"5.0\"}",
          "grpc_server_started_total{" + PUT,
          "grpc_server_handling_seconds_count{" + PUT,
          "grpc_server_handled_total{grpc_code=\"OK\"," + PUT,
          "grpc_server_handled_total{grpc_code=\"InvalidArgument\"," + PUT,
          "grpc_server_handled_total{grpc_code=\"Canceled\",grpc_method=\"Watch\","
              + "grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"}",
          "stele_revision{node=\"n0\"}");
      assertThat(samples(cluster).containsKey("process_resident_memory_bytes"))
          .isEqualTo(OS.LINUX.isCurrentOs());

      cluster.kill(1);

      eventually(() ->
          assertThat(samples(cluster))
              .containsEntry("etcd_server_has_leader", 0.0)
              .containsEntry("etcd_server_is_leader", 0.0));
      etcd.with("hasleader", "true");
      // This put arrives before the node counts as leaderless, and must not wait for its deadline.
      PutRequest put = PutRequest.newBuilder().setKey(EtcdCaller.bytes("a")).build();
      long began = System.nanoTime();
      assertThatThrownBy(() -> etcd.kv().withDeadlineAfter(60, TimeUnit.SECONDS).put(put))
          .hasMessageContaining("UNAVAILABLE: etcdserver: no leader");
      assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(Duration.ofSeconds(30));
      awaitPositive(
          cluster,
          "etcd_server_proposals_failed_total",
          "etcd_network_peer_sent_failures_total{" + peer + "}");
    }
  }

  @Test
  @Tag("long")
  void prometheusIsSilentWhileHealthyAndFiresWithoutALeader() throws Exception {
    try (LocalCluster cluster =
        LocalCluster.start(2, Map.of("etcd.listen", LocalCluster.FREE_PORT))) {
      String address = "127.0.0.1:" + FreePorts.find();
      Process prometheus = prometheus(cluster, address);
      try {
        String query = "http://" + address + "/api/v1/query?query=";
        eventually(() -> assertThat(get(query + "members")).contains(",\"2\"]"));
        eventually(() -> assertThat(get(query + "ALERTS")).contains("\"result\":[]"));

        cluster.kill(1);

        eventually(() ->
            assertThat(get(query + "ALERTS"))
                .contains("NoLeader", "PeerDown")
                .doesNotContain("Full"));
      } finally {
        prometheus.destroyForcibly().waitFor();
      }
    }
  }

  private Process prometheus(LocalCluster cluster, String address) throws IOException {
    Files.writeString(folder.resolve("rules.yaml"), RULES);
    Files.writeString(
        folder.resolve("prometheus.yml"),
        """
        global: {scrape_interval: 1s, evaluation_interval: 1s}
        rule_files: [rules.yaml]
        scrape_configs: [{job_name: etcd, static_configs: [{targets: ['%s', '%s']}]}]
        """
            .formatted(cluster.node(0).httpAddress(), cluster.node(1).httpAddress()));
    try {
      return new ProcessBuilder(
              "prometheus",
              "--config.file=prometheus.yml",
              "--storage.tsdb.path=data",
              "--web.listen-address=" + address)
          .directory(folder.toFile())
          .redirectErrorStream(true)
          .redirectOutput(folder.resolve("log").toFile())
          .start();
    } catch (IOException missing) {
      return Assumptions.abort("prometheus is not on the PATH");
    }
  }
}
