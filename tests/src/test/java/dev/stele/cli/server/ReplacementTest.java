// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.put;
import static dev.stele.cli.server.LocalRelay.read;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigBuilder;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.LocalCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Members lose their disks and their addresses at once, as rescheduled pods do. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class ReplacementTest {
  private static final Duration TIMEOUT = LocalCluster.START_TIMEOUT;

  @TempDir Path folder;
  private final List<StoreServer> started = new ArrayList<>();
  private LocalCluster cluster;

  @AfterEach
  void stop() {
    started.forEach(StoreServer::close);
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  void aLeaderIsReplacedOnlyOnceItHasStoppedAndCannotReturn() throws Exception {
    cluster = LocalCluster.start(3, Map.of("tls.mode", "require"));
    int leader = cluster.awaitLeader(TIMEOUT);
    int follower = (leader + 1) % 3;
    NodeAddress at = MovedConfigs.elsewhere(leader);

    // Its settings have only a follower, which names the leader.
    StoreServer successor = start(empty(leader, List.of(at, cluster.address(follower))));
    awaitUnready(successor, "still runs at another address, " + cluster.address(leader).api());
    cluster.kill(leader);
    awaitVoter(successor, at);

    cluster.restart(leader);
    awaitUnready(cluster.node(leader), "this data is obsolete");

    // The quorum needs the successor, which the follower's settings do not have.
    cluster.kill((leader + 2) % 3);
    cluster.kill(follower);
    cluster.restart(follower);
    awaitVoter(cluster.node(follower), at);
  }

  @Test
  void aReplacementNamesWhatPreventsItsRepair() throws Exception {
    cluster = LocalCluster.start(3, Map.of("node.max-feature-level", "7"));
    NodeAddress at = MovedConfigs.elsewhere(2);
    List<NodeAddress> nodes = List.of(cluster.address(0), cluster.address(1), at);
    ConfigBuilder config = empty(2, nodes);
    cluster.kill(2);

    StoreServer unreachable = start(config.set("api.listen", MovedConfigs.elsewhere(2).api()));
    awaitUnready(unreachable, "the leader cannot call it at its new address, " + at.api());
    unreachable.close();

    StoreServer successor = start(config.set("api.listen", at.api()));
    awaitUnready(successor, "addresses cannot change below feature level 8");

    cluster.kill(1);
    awaitUnready(successor, "That needs a quorum of the other voters");
  }

  @Test
  void aFounderThatAMajorityLeftOutStartsWithTheDefaultsAtAnotherAddress() throws Exception {
    List<NodeAddress> planned = IntStream.range(0, 3).mapToObj(MovedConfigs::elsewhere).toList();
    StoreServer first = start(founder(0, planned).set("cluster.founding", "majority"));
    start(founder(1, planned).set("cluster.founding", "majority"));
    awaitVoter(first, planned.get(2));

    NodeAddress at = MovedConfigs.elsewhere(2);
    awaitVoter(start(founder(2, List.of(planned.get(0), planned.get(1), at))), at);
  }

  @Test
  @Tag("long")
  void allMembersAreReplacedTwoAtATimeAndAClientAndARelayFollow() throws Exception {
    cluster =
        LocalCluster.start(
            5,
            Map.of(
                "raft.segment-size",
                "1MiB",
                "raft.keep-log",
                "0B",
                "storage.flush-interval",
                "1s"));
    List<NodeAddress> nodes = new ArrayList<>(cluster.node(0).config().cluster().nodes());
    try (StoreClient client = LocalRelay.client(cluster.endpoints()).build();
        LocalRelay relay = new LocalRelay(cluster, "r0").start().ready();
        StoreClient atRelay = LocalRelay.client(List.of(relay.endpoint())).build()) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes()).get(30, TimeUnit.SECONDS);
      // The log is purged, so that the successors need snapshots.
      IntStream.range(0, 200).forEach(i -> put(client, "app/big", "x".repeat(16_000)));
      put(client, "app/first", "kept");

      for (List<Integer> lost : List.of(List.of(0, 1), List.of(2, 3), List.of(4))) {
        lost.forEach(node -> nodes.set(node, MovedConfigs.elsewhere(node)));
        List<ConfigBuilder> configs = lost.stream().map(node -> empty(node, nodes)).toList();
        lost.forEach(cluster::kill);
        for (StoreServer successor : configs.stream().map(this::start).toList()) {
          awaitVoter(successor, successor.config().address());
        }
        assertThat(read(client, "app/first", ReadMode.linearizable())).isEqualTo("kept");
      }
      long revision = put(client, "app/last", "new");
      assertThat(read(atRelay, "app/last", ReadMode.atLeast(revision))).isEqualTo("new");
    }
    for (StoreServer successor : started) {
      nodes.forEach(node -> awaitVoter(successor, node));
    }
  }

  @Test
  @Tag("long")
  void oneOfTwoSuccessorsWinsAndKeepsItsPlaceThroughARestart() throws Exception {
    cluster = LocalCluster.start(3);
    List<ConfigBuilder> configs = new ArrayList<>();
    for (String name : List.of("one", "other")) {
      configs.add(
          empty(2, List.of(cluster.address(0), MovedConfigs.elsewhere(2)))
              .set("cluster.join", "true")
              .dataDir(folder.resolve(name)));
    }
    cluster.kill(2);
    List<StoreServer> rivals = configs.stream().map(this::start).toList();

    await().atMost(TIMEOUT).until(() -> rivals.stream().anyMatch(it -> it.whyNotReady().isEmpty()));
    int winner = rivals.get(0).whyNotReady().isEmpty() ? 0 : 1;
    NodeAddress at = rivals.get(winner).config().address();
    awaitUnready(rivals.get(1 - winner), "still runs at another address, " + at.api());

    rivals.get(winner).close();
    awaitUnready(rivals.get(1 - winner), "has been silent for 10 s");
    rivals.get(1 - winner).close();
    awaitVoter(start(configs.get(winner)), at);
  }

  private ConfigBuilder empty(int node, List<NodeAddress> nodes) {
    return MovedConfigs.listing(cluster.node(node).config(), nodes)
        .dataDir(folder.resolve("n" + node));
  }

  private ConfigBuilder founder(int node, List<NodeAddress> nodes) {
    StoreConfig alone =
        StoreConfig.builder()
            .dataDir(folder.resolve("n" + node))
            .set("node.id", "n" + node)
            .set("cluster.nodes", "n" + node + "=127.0.0.1:7400/127.0.0.1:7401")
            .set("cluster.secret", "a-secret-for-this-test")
            .build();
    return MovedConfigs.listing(alone, nodes);
  }

  private StoreServer start(ConfigBuilder config) {
    StoreServer node = StoreServer.start(config.build());
    started.add(node);
    return node;
  }

  private static void awaitVoter(StoreServer node, NodeAddress voter) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          assertThat(node.whyNotReady()).isEmpty();
          assertThat(node.membership().members().voters()).contains(voter);
        });
  }

  private static void awaitUnready(StoreServer node, String why) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(node.whyNotReady().orElse("")).contains(why));
  }
}
