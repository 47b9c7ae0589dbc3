// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Nodes that start elect a leader as soon as all of them respond, not after an election timeout.
 */
@Tag("integration")
final class FirstElectionTest {
  private static final Duration ELECTION_TIMEOUT_MIN = Duration.ofSeconds(30);
  private static final Map<String, String> SETTINGS =
      Map.of("raft.election-timeout-min", "30s", "raft.election-timeout-max", "60s");

  @Test
  void neitherAFirstStartNorARestartWaitsForTheElectionTimeout() throws InterruptedException {
    long beganNanos = System.nanoTime();
    try (LocalCluster cluster = LocalCluster.start(3, SETTINGS)) {
      assertThat(Duration.ofNanos(System.nanoTime() - beganNanos)).isLessThan(ELECTION_TIMEOUT_MIN);

      restartAll(cluster, List.of(2, 1, 0));
      assertThat(leaderWithoutTimeout(cluster)).isZero();

      // n0 misses the first entry of the next term, so it cannot win after the restart.
      cluster.kill(0);
      assertThat(leaderWithoutTimeout(cluster)).isPositive();
      restartAll(cluster, List.of(0, 1, 2));
      assertThat(leaderWithoutTimeout(cluster)).isPositive();
    }
  }

  /** The followers stop first, so that they start no election when the leader exits. */
  private static void restartAll(LocalCluster cluster, List<Integer> order) {
    int leader = cluster.leader().orElseThrow();
    order.stream().filter(node -> node != leader && cluster.isRunning(node)).forEach(cluster::kill);
    cluster.kill(leader);
    order.forEach(cluster::restart);
  }

  private static int leaderWithoutTimeout(LocalCluster cluster) throws InterruptedException {
    Duration soon = ELECTION_TIMEOUT_MIN.minusSeconds(5);
    int leader = cluster.awaitLeader(soon);
    assertThat(cluster.awaitReady(soon)).isTrue();
    return leader;
  }
}
