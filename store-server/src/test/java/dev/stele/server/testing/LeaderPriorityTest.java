// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.boot.config.StoreConfig;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalInt;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class LeaderPriorityTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);

  private static StoreConfig preferred(StoreConfig config) {
    StoreConfig.Node node = config.node();
    return new StoreConfig(
        config.cluster(),
        new StoreConfig.Node(node.id(), node.dataDir(), node.stopTimeout(), 0, 1, 0),
        config.api(),
        config.raft(),
        config.http(),
        StoreConfig.Tls.OFF,
        config.storage(),
        config.compaction(),
        config.members(),
        config.auth(),
        config.log(),
        StoreConfig.Etcd.OFF,
        StoreConfig.Web.OFF,
        StoreConfig.Trace.OFF,
        StoreConfig.Relay.OFF);
  }

  @Test
  void thePreferredVoterGetsLeadershipWithoutAFailedWrite() throws InterruptedException {
    try (LocalCluster cluster = LocalCluster.start(3, SteadyLeader.with(Map.of()))) {
      int first = cluster.awaitLeader(MAX_WAIT);
      int preferred = (first + 1) % 3;
      cluster.stop(preferred);
      cluster.restart(preferred, LeaderPriorityTest::preferred);

      try (RawClient client = new RawClient(cluster.endpoints().get(first))) {
        await()
            .atMost(MAX_WAIT)
            .pollInterval(Duration.ofMillis(1))
            .until(() -> {
              assertThat(client.put("config/a", UUID.randomUUID().toString()).getRevision())
                  .isPositive();
              return cluster.leader().equals(OptionalInt.of(preferred));
            });
      }
    }
  }
}
