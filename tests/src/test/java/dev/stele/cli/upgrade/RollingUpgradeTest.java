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
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.LocalCluster;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * An upgrade as the runbook has it, under a client's load: node by node to the next feature level,
 * back, and forth again, and then the level is raised. Nodes that are limited to the previous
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
      for (int node = 0; node < NODES; node++) {
        // A node that needs more than a second to respond blocks it with another message.
        await()
            .untilAsserted(() ->
                assertThatThrownBy(() -> operator.cluster().raiseFeatureLevel(2).join())
                    .isInstanceOf(CompletionException.class)
                    .hasCauseInstanceOf(CompareFailedException.class)
                    .hasMessageContaining("node n2 supports levels up to 1"));
        restart(cluster, load, node, 2);
      }
      // It is not raised yet, so that there is a way back.
      restart(cluster, load, cluster.awaitLeader(READY), 1);
      restart(cluster, load, 0, 2);
      restart(cluster, load, 1, 2);
      restart(cluster, load, 2, 2);
      assertThat(operator.cluster().status().join().featureLevel()).isEqualTo(1);
      assertThat(raiseOnceAllNodesRespond(operator)).isEqualTo(2);
      load.awaitMoreWrites();
      assertEqualStates(operator);

      cluster.stop(2);
      assertThatThrownBy(() -> cluster.restart(2, config -> knowing(config, 1)))
          .isInstanceOf(StartException.class)
          .hasMessageContaining("the cluster is at feature level 2")
          .hasMessageContaining("this node supports levels up to 1");
      cluster.restart(2, config -> knowing(config, 2));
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
    cluster.restart(node, config -> knowing(config, level));
    assertThat(cluster.awaitReady(READY)).isTrue();
    load.awaitMoreWrites();
    assertEqualStates(load.client());
  }

  private static int raiseOnceAllNodesRespond(StoreClient operator) {
    return await()
        .ignoreExceptionsMatching(e ->
            e.getCause() instanceof CompareFailedException
                && !String.valueOf(e.getMessage()).contains("supports levels up to"))
        .until(() -> operator.cluster().raiseFeatureLevel(2).join(), level -> true);
  }

  private static void assertEqualStates(StoreClient client) {
    StateComparison compared = NodeHashes.of(client, NODES);
    assertThat(compared.complete()).as(compared.toString()).isTrue();
    assertThat(compared.equal()).as(compared.toString()).isTrue();
  }

  private static StoreConfig knowing(StoreConfig config, int level) {
    return new StoreConfig(
        config.cluster(),
        new StoreConfig.Node(
            config.node().id(), config.node().dataDir(), config.node().stopTimeout(), level),
        config.api(),
        config.raft(),
        config.http(),
        config.storage(),
        config.compaction(),
        config.members(),
        config.log());
  }
}
