// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.HashResponse;
import dev.stele.proto.v1.NodeHash;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The nodes of a running cluster change. */
@Tag("integration")
final class ClusterChangeTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(40);

  @Test
  void aFourthNodeJoinsIsPromotedAndRemoved() throws InterruptedException {
    try (LocalCluster cluster = SteadyLeader.start(3);
        RawClient client = new RawClient(cluster.endpoints().get(0))) {
      client.put("config/before", "x");
      int fourth = cluster.add(MAX_WAIT);
      client.put("config/after", "x");
      await()
          .atMost(MAX_WAIT)
          .until(() -> cluster.node(fourth).leadership().role() == Role.FOLLOWER);
      HashResponse compared = client.hashOfAll();
      assertThat(compared.getNodesCount()).isEqualTo(4);
      assertThat(compared.getEqual()).as("%s", compared).isTrue();
      try (RawClient there = new RawClient(cluster.endpoints().get(fourth))) {
        assertThat(there.get("config/before").hasFact()).isTrue();
      }
      StoreServer removed = cluster.node(fourth);
      cluster.remove(fourth, MAX_WAIT);
      await().atMost(MAX_WAIT).until(removed::wasRemoved);
      assertThat(removed.fault()).isEmpty();
      // A follower learns of the removal after the leader.
      await().atMost(MAX_WAIT).until(() -> client.hash().getNodesCount() == 3);
      client.put("config/later", "x");
    }
  }

  @Test
  void nodeRemovedWhileDownReportsItsRemoval() throws InterruptedException {
    try (LocalCluster cluster = LocalCluster.start(3)) {
      int away = (cluster.awaitLeader(MAX_WAIT) + 1) % 3;
      // Nothing of its store is on the disk yet, not even the identity of the cluster.
      cluster.kill(away);
      cluster.remove(away, MAX_WAIT);
      cluster.restart(away);
      StoreServer removed = cluster.node(away);
      removed.awaitStopped();
      assertThat(removed.fault()).isEmpty();
      assertThat(removed.wasRemoved()).isTrue();
    }
  }

  @Test
  void belowLevel8ARemovedIdIsRefusedAfterEveryNodeHasRestarted() throws InterruptedException {
    try (LocalCluster cluster = LocalCluster.start(1, Map.of("node.max-feature-level", "7"))) {
      int second = cluster.add(MAX_WAIT);
      NodeAddress removed = cluster.address(second);
      cluster.remove(second, MAX_WAIT);
      cluster.stop(0);
      cluster.restart(0);
      cluster.awaitLeader(MAX_WAIT);
      Membership membership = cluster.node(0).membership();
      long deadline = Ticker.SYSTEM.nanos() + MAX_WAIT.toNanos();
      assertThat(membership.change(new Membership.Add(removed, false), deadline).join())
          .isInstanceOfSatisfying(
              Membership.Refused.class,
              refused -> assertThat(refused.reason()).isEqualTo(Reason.ALREADY_EXISTS));
      assertThat(membership.change(new Membership.Remove(removed.id()), deadline).join())
          .isInstanceOf(Membership.Done.class);
    }
  }

  @Test
  void fromThreeToFiveAndBackUnderWritesNothingIsLost() throws Exception {
    // With small files and frequent flushes the log is purged, and a new node needs a copy.
    Map<String, String> purged =
        Map.of("raft.segment-size", "1MiB", "storage.flush-interval", "100ms");
    try (LocalCluster cluster = LocalCluster.start(3, purged);
        Writer writer = new Writer(cluster)) {
      writer.awaitWrites(300);
      int fourth = cluster.add(MAX_WAIT);
      int fifth = cluster.add(MAX_WAIT);
      writer.awaitWrites(300);
      // The leader is one of the removed nodes.
      int leader = cluster.awaitLeader(MAX_WAIT);
      cluster.remove(leader, MAX_WAIT);
      int other = leader == 0 ? 1 : 0;
      cluster.remove(other, MAX_WAIT);
      writer.awaitWrites(300);
      writer.stop();
      // After an election, the leader may have been a new node.
      List<Integer> added = Stream.of(fourth, fifth).filter(node -> node != leader).toList();
      try (RawClient client = new RawClient(cluster.endpoints().get(added.get(0)))) {
        for (String key : writer.acknowledged()) {
          assertThat(client.get(key).hasFact()).as(key).isTrue();
        }
        HashResponse compared = client.hashOfAll();
        assertThat(compared.getNodesList())
            .extracting(NodeHash::getId)
            .containsAll(added.stream().map(node -> "n" + node).toList());
        assertThat(compared.getNodesCount()).isEqualTo(3);
        assertThat(compared.getEqual()).as("%s", compared).isTrue();
      }
    }
  }

  /**
   * Writes facts one after the other, at any node that accepts them, and records the accepted ones.
   */
  private static final class Writer implements AutoCloseable {
    private static final String BODY = "x".repeat(8_000);

    private final LocalCluster cluster;
    private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
    private final Thread thread = new Thread(this::run, "writer");
    private volatile boolean stopped;

    Writer(LocalCluster cluster) {
      this.cluster = cluster;
      thread.start();
    }

    private void run() {
      for (int i = 0; !stopped; i++) {
        String key = "config/grown/" + i;
        try (RawClient client =
            new RawClient(cluster.endpoints().get(i % cluster.endpoints().size()))) {
          for (int each = 0; each < 50 && !stopped; each++) {
            client.put(key + "/" + each, BODY);
            acknowledged.add(key + "/" + each);
          }
        } catch (RuntimeException removedOrWithoutLeader) {
          // The write was not acknowledged, so try the next node.
        }
      }
    }

    void awaitWrites(int more) {
      int until = acknowledged.size() + more;
      await().atMost(MAX_WAIT).until(() -> acknowledged.size() >= until);
    }

    void stop() throws InterruptedException {
      stopped = true;
      thread.join();
    }

    List<String> acknowledged() {
      return List.copyOf(acknowledged);
    }

    @Override
    public void close() throws InterruptedException {
      stop();
    }
  }
}
