// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.port.StateStore;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The leader's apply thread blocks, as it does in a write stall of RocksDB. */
final class StalledNodeTest {
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  /** Ratis reports its syncs by node and cluster name, and other tests run in this JVM. */
  private static final Map<String, String> SETTINGS = Map.of("cluster.name", "stalled");

  private final AtomicInteger stuck = new AtomicInteger(-1);
  private final CompletableFuture<Void> released = new CompletableFuture<>();

  private StateStore blocking(int node, StateStore store) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          if (method.getName().equals("commit") && stuck.get() == node) {
            released.join();
          }
          return method.invoke(store, arguments);
        };
    return (StateStore)
        Proxy.newProxyInstance(
            StateStore.class.getClassLoader(), new Class<?>[] {StateStore.class}, handler);
  }

  @Test
  void aStalledLeaderGivesWayAndRaisesAnAlarmUntilItRecovers() throws InterruptedException {
    try (LocalCluster cluster =
        LocalCluster.start(3, SETTINGS, node -> store -> blocking(node, store))) {
      int old = cluster.awaitLeader(PATIENCE);
      try (RawClient atOld = new RawClient(cluster.endpoints().get(old));
          RawClient atOther = new RawClient(cluster.endpoints().get((old + 1) % 3))) {
        stuck.set(old);
        await()
            .atMost(PATIENCE)
            .ignoreExceptions()
            .until(() -> atOther.put("config/a", "x", Duration.ofSeconds(2)).getRevision() > 0);

        NodeStatus status = atOld.status().getNodes(old);
        assertThat(status.getHealthy()).isFalse();
        assertThat(status.getDetail()).startsWith("no log entry was applied for");
        assertThat(status.getAlarmsList())
            .extracting(NodeAlarm::getName)
            .containsExactly("STALLED");
        assertThatThrownBy(() -> atOld.get("config/a"))
            .hasMessageContaining("no log entry was applied");

        released.complete(null);
        assertThat(cluster.awaitReady(PATIENCE)).isTrue();
        assertThat(atOld.get("config/a").getFact().getBody()).isEqualTo(RawClient.body("x"));

        await("sync times from Ratis")
            .atMost(PATIENCE)
            .until(
                () -> {
                  atOther.put("config/a", "y");
                  return cluster.node(old).leadership().health().syncs().isPresent();
                });
      } finally {
        released.complete(null);
      }
    }
  }
}
