// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.NodeHashes;
import dev.stele.cli.command.snapshot.LostCluster;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StateComparison;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Nodes at the addresses of a restored cluster that were not restored with it. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class StrangersTest {
  private static final long FLOOR = 1L << 40;
  private static final Duration A_WHILE = Duration.ofSeconds(4);
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");

  @TempDir private Path folder;
  private Path snapshot;

  @BeforeEach
  void name() {
    snapshot = folder.resolve("backup.snapshot");
  }

  /** A cluster whose backup says 1, and that went on to 2. */
  private LostCluster cluster() throws IOException, InterruptedException {
    LostCluster cluster = LostCluster.start(3);
    try (StoreClient client = cluster.client()) {
      client.facts().put(WEB, DesiredState.replicas(1)).join();
      SnapshotSaver.of(client).saveTo(snapshot);
      client.facts().put(WEB, DesiredState.replicas(2)).join();
    }
    return cluster;
  }

  private static void awaitLeader(LocalCluster nodes) throws InterruptedException {
    assertThat(nodes.node(0).awaitReady(LocalCluster.START_TIMEOUT)).isTrue();
  }

  private static void assertReplicas(LostCluster cluster, long replicas) {
    try (StoreClient client = cluster.client()) {
      assertThat(client.facts().get(WEB).join().fact().orElseThrow().body().replicas())
          .isEqualTo(replicas);
    }
  }

  @Test
  void lostClustersNodeIsRejectedAndANewNodeJoins() throws IOException, InterruptedException {
    try (LostCluster cluster = cluster()) {
      cluster.nodes.kill(2);
      for (int node = 0; node < 2; node++) {
        cluster.lose(node);
        cluster.restore(node, snapshot, OptionalLong.empty());
      }
      IntStream.range(0, 3).forEach(cluster.nodes::restart);
      awaitLeader(cluster.nodes);
      assertThat(cluster.nodes.node(2).awaitReady(A_WHILE)).isFalse();
      assertThat(cluster.nodes.node(2).revision()).isLessThan(FLOOR);
      cluster.nodes.stop(2);
      assertReplicas(cluster, 1);

      int added = cluster.nodes.add(Duration.ofSeconds(60));
      assertThat(cluster.nodes.node(added).awaitReady(LocalCluster.START_TIMEOUT)).isTrue();
      assertThat(cluster.nodes.node(added).revision()).isGreaterThanOrEqualTo(FLOOR);
      try (StoreClient client = cluster.client()) {
        client.facts().put(WEB, DesiredState.replicas(3)).join();
        StateComparison states = NodeHashes.of(client, 3);
        assertThat(
                states.nodes().stream()
                    .filter(node -> node.hash().isPresent())
                    .map(StateComparison.NodeHash::hash))
            .hasSize(3)
            .containsOnly(states.nodes().get(0).hash());
      }
    }
  }

  @Test
  void anEmptyNodeJoinsTheRestoredClusterAndAnEmptyMajorityWaits()
      throws IOException, InterruptedException {
    try (LostCluster cluster = cluster()) {
      cluster.lose();
      cluster.restore(0, snapshot, OptionalLong.empty());
      cluster.restore(1, snapshot, OptionalLong.empty());
      IntStream.range(0, 3).forEach(cluster.nodes::restart);
      awaitLeader(cluster.nodes);
      assertThat(cluster.nodes.node(2).awaitReady(LocalCluster.START_TIMEOUT)).isTrue();
      assertThat(cluster.nodes.node(2).revision()).isGreaterThanOrEqualTo(FLOOR);
      assertReplicas(cluster, 1);

      // They are a majority, but must not found another cluster beside the node that has data.
      cluster.lose(1);
      cluster.lose(2);
      cluster.nodes.restart(1);
      cluster.nodes.restart(2);
      assertThat(cluster.nodes.node(1).awaitReady(A_WHILE.multipliedBy(2))).isFalse();
      assertThat(cluster.nodes.node(0).revision()).isGreaterThan(FLOOR);
      assertThat(cluster.nodes.node(1).revision()).isZero();
    }
  }
}
