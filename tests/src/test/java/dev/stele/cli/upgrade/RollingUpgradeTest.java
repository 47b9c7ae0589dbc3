// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.NodeHashes;
import dev.stele.cli.PatientClient;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.StateComparison;
import dev.stele.client.StoreClient;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.StartException;
import dev.stele.server.testing.LocalCluster;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * An upgrade as the runbook has it, under a client's load: node by node to the next feature level,
 * back, and forth again, until the cluster raises its level. Nodes that are limited to the previous
 * feature level simulate the previous release.
 */
@Tag("integration")
final class RollingUpgradeTest {
  private static final int NODES = 3;
  private static final Duration READY = Duration.ofSeconds(30);

  /** An election takes 1.3 s at most; the rest is for a machine that others use too. */
  private static final Duration LONGEST_STALL = Duration.ofSeconds(4);

  /** With the default election timeouts of a server process. */
  private static final Map<String, String> SETTINGS =
      Map.of(
          "node.max-feature-level",
          "1",
          "raft.election-timeout-min",
          "300ms",
          "raft.election-timeout-max",
          "600ms");

  @Test
  void aClusterIsUpgradedAndRolledBackUnderLoadWithoutAnErrorAtTheClient()
      throws InterruptedException {
    try (LocalCluster cluster = LocalCluster.start(NODES, SETTINGS);
        ClientLoad load = startLoad(cluster)) {
      StoreClient operator = load.client();
      load.awaitMoreWrites();
      Duration ignored = load.longestStall();
      restart(cluster, load, 0, 2);
      restart(cluster, load, 1, 2);
      // The last node holds the level back, so that there is a way back.
      restart(cluster, load, 0, 1);
      restart(cluster, load, 2, 2);
      // A node that needs more than a second to respond blocks it with another message.
      await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> operator.cluster().raiseFeatureLevel(2).join())
                  .isInstanceOf(CompletionException.class)
                  .hasCauseInstanceOf(CompareFailedException.class)
                  .hasMessageContaining("node n0 supports levels up to 1"));
      assertThat(operator.cluster().status().join().featureLevel()).isEqualTo(1);
      restart(cluster, load, 0, 2);
      await().until(() -> operator.cluster().status().join().featureLevel() == 2);
      load.awaitMoreWrites();
      assertEqualStates(operator);

      cluster.stop(2);
      assertThatThrownBy(() -> cluster.restart(2, MaxLevel.of(1)))
          .isInstanceOf(StartException.class)
          .hasMessageContaining("the cluster is at feature level 2")
          .hasMessageContaining("this node supports levels up to 1")
          .hasMessageContaining("node.max-feature-level");
      cluster.restart(2, MaxLevel.of(2));
      assertThat(cluster.awaitReady(READY)).isTrue();
      load.awaitMoreWrites();
      assertEqualStates(operator);
      load.finish();
      assertThat(load.longestStall()).isLessThan(LONGEST_STALL);
    }
  }

  /**
   * The load has the default timeouts, which do not allow for loading classes on a busy machine.
   */
  private static ClientLoad startLoad(LocalCluster cluster) {
    try (StoreClient first = PatientClient.connect(cluster);
        LeaseHandle lease = first.leases().acquire("first", LeaseOptions.ttl(READY)).join()) {
      first.facts().guardedBy(lease).put(Keys.desired("first"), DesiredState.replicas(1)).join();
    }
    return new ClientLoad(cluster.endpoints());
  }

  private static void restart(LocalCluster cluster, ClientLoad load, int node, int level)
      throws InterruptedException {
    cluster.stop(node);
    cluster.restart(node, MaxLevel.of(level));
    assertThat(cluster.awaitReady(READY)).isTrue();
    load.awaitMoreWrites();
    assertEqualStates(load.client());
  }

  private static void assertEqualStates(StoreClient client) {
    StateComparison compared = NodeHashes.of(client, NODES);
    assertThat(compared.complete()).as(compared.toString()).isTrue();
    assertThat(compared.equal()).as(compared.toString()).isTrue();
  }
}
