// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node becomes the leader while its disk is low and the others' are not. */
@Tag("integration")
final class LowLeaderTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  /** More than the disk of any test machine has. */
  private static final StoreConfig.Storage LOW =
      StoreConfig.of(Map.of("storage.reserve", "1024GiB")).storage();

  private static StoreConfig low(StoreConfig config) {
    return new StoreConfig(
        config.cluster(),
        config.node(),
        config.api(),
        config.raft(),
        config.http(),
        StoreConfig.Tls.OFF,
        LOW,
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
  void lowDiskLeaderHandsOverAndWritesContinue() throws InterruptedException {
    try (LocalCluster cluster = SteadyLeader.start(3)) {
      int leader = cluster.awaitLeader(MAX_WAIT);
      int low = (leader + 1) % 3;
      cluster.stop(low);
      cluster.restart(low, LowLeaderTest::low);
      assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
      long term = cluster.node(leader).leadership().standing().term();
      long deadline = Ticker.SYSTEM.nanos() + MAX_WAIT.toNanos();
      Membership.Outcome unused =
          cluster
              .node(leader)
              .membership()
              .change(new Membership.Transfer(cluster.address(low).id()), deadline)
              .join();
      // It may lead too briefly to be seen, but each of the two transfers begins a term.
      await()
          .atMost(MAX_WAIT)
          .until(() -> cluster.node(low).leadership().standing().term() >= term + 2);
      await()
          .atMost(MAX_WAIT)
          .until(cluster::leader, now -> now.isPresent() && now.getAsInt() != low);
      try (RawClient client = new RawClient(cluster.endpoints().get(low))) {
        assertThat(client.put("config/a", "x").getRevision()).isPositive();
      }
    }
  }
}
