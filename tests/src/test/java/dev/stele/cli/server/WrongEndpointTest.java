// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.TIMEOUT;
import static dev.stele.cli.server.LocalRelay.client;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.LiveWatch;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchState;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.replica.Replica;
import dev.stele.server.testing.LocalCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An address of the client's cluster is given to another cluster. */
@Tag("integration")
final class WrongEndpointTest {
  @Test
  void clientAndReplicaStayInTheirClusterUntilTheApplicationMovesThem() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient client = client(cluster.endpoints()).build()) {
      FactKey<DesiredState> web = Keys.desired("web");
      client.facts().put(web, DesiredState.replicas(100)).join();
      Replica replica = client.replica(Selector.prefix("desired/")).start();
      replica.awaitReady(TIMEOUT);
      String own = replica.view().clusterId();
      Watch watch = LiveWatch.of(client.watch(Selector.prefix("desired/")).start(batch -> {}));
      LeaseHandle lease =
          client.leases().acquire("job", LeaseOptions.ttl(Duration.ofMinutes(5))).join();

      Path data = cluster.node(0).config().node().dataDir();
      swap(cluster, data);
      assertThatThrownBy(() -> client.facts().put(web, DesiredState.replicas(1)).join())
          .hasMessageContaining("another cluster");
      await()
          .atMost(TIMEOUT)
          .until(() -> replica.status().trouble().toString().contains("another cluster"));
      assertThat(replica.view().clusterId()).isEqualTo(own);

      swap(cluster, data);
      client.facts().put(web, DesiredState.replicas(200)).join();
      await()
          .atMost(TIMEOUT)
          .until(() ->
              replica.get(web).orElseThrow().body().replicas() == 200
                  && watch.state() == WatchState.LIVE);
      assertThat(lease.state()).isNotEqualTo(LeaseState.LOST);

      swap(cluster, data);
      assertThatThrownBy(() -> client.facts().get(web).join())
          .hasCauseInstanceOf(WrongEpochException.class);
      client.forgetEpoch();
      assertThat(client.facts().get(web).join().fact()).isEmpty();
      await().atMost(TIMEOUT.multipliedBy(2)).until(() -> !replica.view().clusterId().equals(own));
    }
  }

  /** Restarts the node on the other of two directories. */
  private static void swap(LocalCluster cluster, Path data) throws Exception {
    Path other = Files.createDirectories(data.resolveSibling("other"));
    cluster.kill(0);
    Path held = Files.move(data, data.resolveSibling("held"));
    Files.move(other, data);
    Files.move(held, other);
    cluster.mend();
  }
}
