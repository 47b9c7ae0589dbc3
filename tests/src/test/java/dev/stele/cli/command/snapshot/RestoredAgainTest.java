// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A restored cluster is saved, lost, and restored again. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class RestoredAgainTest {
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");

  @TempDir private Path folder;

  @Test
  void everyRestoreBeginsAboveAllEarlierOnes() throws IOException, InterruptedException {
    Path first = folder.resolve("first.snapshot");
    Path second = folder.resolve("second.snapshot");
    try (LostCluster cluster = LostCluster.start(1)) {
      long revision = put(cluster);
      save(cluster, first);
      for (Path file : List.of(first, second, first)) {
        try (StoreClient old = cluster.client()) {
          old.facts().get(WEB).join();
          cluster.lose();
          cluster.comeBack(file);
          assertThatThrownBy(() -> old.facts().get(WEB).join())
              .hasCauseInstanceOf(WrongEpochException.class);
        }
        assertThat(cluster.nodes.node(0).revision()).isGreaterThan(revision);
        revision = put(cluster);
        save(cluster, second);
      }
    }
  }

  @Test
  void belowLevelSixTheOperatorCountsTheEpochs() throws IOException, InterruptedException {
    Path first = folder.resolve("first.snapshot");
    Path second = folder.resolve("second.snapshot");
    try (LostCluster cluster = LostCluster.start(1, Map.of("node.max-feature-level", "5"))) {
      put(cluster, 1, 1);
      save(cluster, first);
      cluster.lose();
      cluster.comeBack(first);
      put(cluster, 2, (1L << 40) + 1);
      save(cluster, second);
      cluster.lose();
      cluster.comeBack(second);
      try (StoreClient old = cluster.client()) {
        old.facts().get(WEB).join();
        put(cluster, 3, (2L << 40) + 1);

        // The first backup once more: epoch 1 was used up by what came of it before.
        cluster.lose();
        assertThatThrownBy(() -> cluster.restore(0, first, OptionalLong.of(0)))
            .isInstanceOf(RestoreException.class)
            .hasMessageContaining("must be at least 1");
        cluster.restore(0, first, OptionalLong.of(3));
        cluster.start();
        assertThatThrownBy(() -> old.facts().get(WEB).join())
            .hasCauseInstanceOf(WrongEpochException.class);
      }
      put(cluster, 4, (3L << 40) + 1);
    }
  }

  @Test
  void theLastNodeOfThreeCanBeRescuedWithoutAMajority() throws IOException, InterruptedException {
    Path rescued = folder.resolve("rescued.snapshot");
    try (LostCluster cluster = LostCluster.start(3)) {
      put(cluster, 1, 1);
      awaitRevision(cluster.nodes.node(2), 1);
      cluster.lose(0);
      cluster.lose(1);
      String survivor = cluster.nodes.endpoints().get(2);
      try (StoreClient impatient =
              StoreClient.builder()
                  .endpoints(survivor)
                  .requestTimeout(Duration.ofSeconds(3))
                  .build();
          StoreClient client = PatientClient.connect(survivor)) {
        assertThatThrownBy(() -> SnapshotSaver.of(impatient).saveTo(rescued))
            .isInstanceOf(UnavailableException.class);
        assertThat(SnapshotSaver.of(client).local().saveTo(rescued).header().revision()).isOne();
      }
      cluster.lose(2);
      cluster.comeBack(rescued);
      assertThat(put(cluster)).isGreaterThan(1L << 40);
    }
  }

  private static void awaitRevision(StoreServer node, long revision) {
    await().atMost(LocalCluster.START_TIMEOUT).until(() -> node.revision() >= revision);
  }

  private static void save(LostCluster cluster, Path file) throws IOException {
    try (StoreClient client = cluster.client()) {
      SnapshotSaver.of(client).saveTo(file);
    }
  }

  private static long put(LostCluster cluster) {
    try (StoreClient client = cluster.client()) {
      return client.facts().put(WEB, DesiredState.replicas(1)).join().modRevision();
    }
  }

  private static void put(LostCluster cluster, int replicas, long revision) {
    try (StoreClient client = cluster.client()) {
      assertThat(client.facts().put(WEB, DesiredState.replicas(replicas)).join().modRevision())
          .isEqualTo(revision);
    }
  }
}
