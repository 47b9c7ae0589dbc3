// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.cli.upgrade.MaxLevel;
import dev.stele.client.ClusterStatus;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.LocalCluster;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A cluster raises its own feature level, and tells its operator what holds it back. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class LevelRaiseTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final int HIGHEST = Limits.FEATURE_LEVEL_MAX;

  @Test
  void aSingleNodeIsReadyOnlyAtTheHighestLevel() throws InterruptedException {
    try (LocalCluster cluster = heldAt(1, 1);
        StoreClient client = PatientClient.connect(cluster)) {
      awaitCause(cluster, "level 1 of 9", "node n0 supports levels up to 1", "max-feature-level");
      assertThat(once(cluster, "cluster level --raise")).endsWith("exit code 1");

      cluster.stop(0);
      cluster.restart(0, MaxLevel.NONE);
      assertThat(cluster.awaitReady(TIMEOUT)).isTrue();

      assertThat(status(client).featureLevel()).isEqualTo(HIGHEST);
      assertThat(status(client).nodes().getFirst().alarms()).isEmpty();
      succeed(cluster, "cluster level --raise");
      assertThat(client.cluster().raiseFeatureLevel(2).join())
          .as("a script that raises the level step by step")
          .isEqualTo(HIGHEST);
    }
  }

  @Test
  void aSilentOrLimitedLearnerHoldsTheLevelBackUntilItIsRemoved() throws InterruptedException {
    try (LocalCluster cluster = heldAt(1, 4);
        StoreClient client = PatientClient.connect(cluster)) {
      int learner = cluster.startNewcomer();
      NodeAddress at = cluster.address(learner);
      succeed(cluster, "cluster add n1 --learner --api " + at.api() + " --raft " + at.raft());
      cluster.stop(learner);
      cluster.stop(0);
      cluster.restart(0, MaxLevel.NONE);

      assertThat(cluster.node(0).awaitReady(TIMEOUT)).isTrue();
      awaitCause(cluster, "level 4 of 9", "node n1 does not respond", "stele cluster remove n1");

      cluster.restart(learner, MaxLevel.of(6));
      awaitCause(cluster, "level 6 of 9", "node n1 supports levels up to 6");

      succeed(cluster, "cluster remove n1");
      await().until(() -> status(client).featureLevel() == HIGHEST);
    }
  }

  @Test
  void aClusterThatStoppedOpensInOneStep() throws InterruptedException {
    try (LocalCluster cluster = heldAt(3, 2);
        StoreClient client = PatientClient.connect(cluster)) {
      for (int node = 0; node < 3; node++) {
        cluster.kill(node);
      }
      cluster.restart(0, MaxLevel.NONE);
      cluster.restart(1, MaxLevel.NONE);
      awaitCause(cluster, "level 2 of 9", "node n2 does not respond");
      // The next leader takes over both the alarm and the raise.
      int leader = cluster.awaitLeader(TIMEOUT);
      succeed(cluster, "cluster transfer n" + (1 - leader));
      await()
          .untilAsserted(() ->
              assertThat(stele(cluster, "cluster status"))
                  .contains("alarm FEATURE_LEVEL at n" + (1 - leader))
                  .doesNotContain("alarm FEATURE_LEVEL at n" + leader));

      cluster.restart(2, MaxLevel.NONE);
      await().until(() -> status(client).featureLevel() == HIGHEST);
      await().untilAsserted(() -> assertThat(stele(cluster, "hash")).endsWith("exit code 0"));
      assertThat(once(cluster, "cluster status")).doesNotContain("FEATURE_LEVEL");
    }
  }

  /** Follows the steps of {@code upgrade.md}. */
  @Test
  void reservedNamesStayTheUsersUntilTheyAreGivenUp() throws InterruptedException {
    try (LocalCluster cluster = heldAt(1, 1);
        StoreClient client = PatientClient.connect(cluster)) {
      succeed(cluster, "kind set stele-auth --type bytes");
      succeed(cluster, "kind set stele-etcd --type bytes");
      LocalRelay.put(client, "stele-auth/mode", "enforce");
      LocalRelay.put(client, "stele-etcd/mine", "1");
      cluster.stop(0);
      cluster.restart(0, MaxLevel.NONE);
      assertThat(cluster.awaitReady(TIMEOUT)).isTrue();

      awaitCause(cluster, "level 2 of 9", "needs the kind stele-auth");
      LocalRelay.put(client, "stele-auth/other", "not a permission");
      assertThat(LocalRelay.read(client, "stele-auth/mode", ReadMode.linearizable()))
          .isEqualTo("enforce");
      awaitQuietLog(client);
      assertThat(once(cluster, "export stele-auth/")).contains("enforce", "not a permission");
      succeed(cluster, "delete stele-auth/ --prefix");
      succeed(cluster, "kind delete stele-auth");

      awaitCause(cluster, "level 3 of 9", "reserves the name stele-etcd", "delete your facts");
      var lease = client.leases().acquire("stele-etcd/mine", LeaseOptions.ttl(TIMEOUT)).join();
      succeed(cluster, "delete stele-etcd/ --prefix");
      succeed(cluster, "kind delete stele-etcd");
      awaitCause(cluster, "level 3 of 9", "release your leases under stele-etcd/");
      lease.close();
      await().until(() -> status(client).featureLevel() == HIGHEST);
    }
  }

  /** The leader checks once a second, and must not propose what the log would refuse. */
  private static void awaitQuietLog(StoreClient client) {
    AtomicLong last = new AtomicLong();
    await()
        .during(Duration.ofMillis(2_500))
        .until(() -> {
          long applied = status(client).nodes().getFirst().applied();
          return last.getAndSet(applied) == applied;
        });
  }

  private static LocalCluster heldAt(int nodes, int level) throws InterruptedException {
    return LocalCluster.start(nodes, Map.of("node.max-feature-level", Integer.toString(level)));
  }

  private static void awaitCause(LocalCluster cluster, String... words) {
    await()
        .untilAsserted(() -> {
          assertThat(stele(cluster, "cluster status")).contains("FEATURE_LEVEL").contains(words);
          assertThat(stele(cluster, "doctor")).contains("WARNING feature-level").contains(words);
        });
  }

  private static ClusterStatus status(StoreClient client) {
    return client.cluster().status().join();
  }

  private static void succeed(LocalCluster cluster, String command) {
    assertThat(once(cluster, command)).endsWith("exit code 0");
  }

  /** A command that is not repeated needs more than the default timeout on a busy machine. */
  private static String once(LocalCluster cluster, String command) {
    return stele(cluster, command + " --timeout 30s");
  }

  private static String stele(LocalCluster cluster, String command) {
    return LocalRelay.stele(
        (command + " --endpoints " + cluster.endpoints().getFirst()).split(" "));
  }
}
