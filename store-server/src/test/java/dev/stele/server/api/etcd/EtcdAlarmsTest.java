// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.AlarmRequest;
import dev.stele.proto.etcd.StatusRequest;
import dev.stele.server.boot.config.EffectiveSettings;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.LocalCluster;
import io.grpc.StatusRuntimeException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Puts, the alarm list, the status and the health pages agree at every member. */
@Tag("integration")
final class EtcdAlarmsTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(90);

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  @Test
  void onlyTheQuotaOfTheLeaderCounts() throws Exception {
    try (LocalCluster cluster =
        LocalCluster.start(
            2,
            Map.of(
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "node.leader-priority",
                "1",
                "node.stop-timeout",
                "1s"))) {
      awaitEverywhere(cluster, false);
      restartWithSmallQuota(cluster, 0);
      awaitEverywhere(cluster, false);
      restartWithSmallQuota(cluster, 2);
      awaitEverywhere(cluster, true);
    }
  }

  private static void restartWithSmallQuota(LocalCluster cluster, int priority) {
    cluster.stop(0);
    cluster.restart(
        0,
        config -> {
          Map<String, String> settings = new HashMap<>(EffectiveSettings.of(config));
          settings.put("cluster.secret", config.cluster().secret());
          settings.put("etcd.quota", "1KiB");
          settings.put("node.leader-priority", Integer.toString(priority));
          return StoreConfig.of(settings);
        });
  }

  private void awaitEverywhere(LocalCluster cluster, boolean isFull) {
    await()
        .atMost(MAX_WAIT)
        .pollInterval(Duration.ofMillis(500))
        .ignoreException(StatusRuntimeException.class)
        .untilAsserted(() -> {
          for (int node = 0; node < cluster.size(); node++) {
            assertReports(cluster, node, isFull);
          }
        });
  }

  private void assertReports(LocalCluster cluster, int node, boolean isFull) throws Exception {
    String endpoint = cluster.etcdEndpoints().get(node);
    try (EtcdStubs member = new EtcdStubs(endpoint)) {
      Runnable put = () -> member.kv().put(EtcdStubs.put("key", "v".repeat(2_000)).build());
      if (isFull) {
        assertThat(EtcdStubs.refusal(put)).endsWith("database space exceeded");
      } else {
        put.run();
      }
      assertThat(member.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList())
          .hasSize(isFull ? 1 : 0);
      assertThat(member.maintenance().status(StatusRequest.getDefaultInstance()).getErrorsList())
          .hasSize(isFull ? 1 : 0)
          .allMatch(error -> error.contains("NOSPACE"));
    }
    for (String address : List.of(endpoint, cluster.node(node).httpAddress().toString())) {
      assertThat(get(address + "/health")).contains(isFull ? "ALARM NOSPACE" : "true");
      assertThat(get(address + "/health?exclude=NOSPACE")).contains("true");
    }
  }

  private String get(String page) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + page)).timeout(MAX_WAIT).build();
    return http.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }
}
