// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.put;
import static dev.stele.cli.server.LocalRelay.read;
import static dev.stele.cli.server.LocalRelay.stele;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.boot.DataRestore;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** An operator's mistake gives one node a place in two clusters. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class TwoClustersTest {
  private static final String KEY = "app/owner";
  private static final String CLAIMED = "leads another cluster that lists this node";

  @TempDir Path folder;
  private LocalCluster cluster;
  private List<StoreConfig> configs;
  private int files;

  @BeforeEach
  void startThree() throws InterruptedException {
    cluster = LocalCluster.start(3, Map.of("storage.flush-interval", "100ms"));
    configs = IntStream.range(0, 3).mapToObj(node -> cluster.node(node).config()).toList();
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void singleNodeStopsWhenItsListedPeersHaveFoundedWithoutIt() throws Exception {
    wipe(0, 1, 2);
    cluster.restart(0, config -> alone(config, "", false));
    awaitReady(0);
    write(0, "single");
    LeaseRef lease;
    try (StoreClient client = client(0).build()) {
      lease = client.leases().grant("leader", LeaseOptions.ttl(Duration.ofHours(1))).join().lease();
    }
    cluster.stop(0);
    cluster.restart(1, TwoClustersTest::foundingByMajority);
    cluster.restart(2, TwoClustersTest::foundingByMajority);
    awaitReady(1);
    awaitReady(2);

    cluster.restart(0);
    awaitClaimed(0);
    write(1, "pair");
    wipe(1, 2);
    cluster.stop(0);
    cluster.restart(0);
    awaitClaimed(0);
    try (StoreClient client = client(0).requestTimeout(Duration.ofSeconds(2)).build()) {
      assertThatThrownBy(() -> read(client, KEY, ReadMode.linearizable()))
          .hasCauseInstanceOf(SteleException.class);
      assertThatThrownBy(() -> put(client, KEY, "lost")).hasCauseInstanceOf(SteleException.class);
      assertThatThrownBy(() -> client.leases().renew(lease).join())
          .hasCauseInstanceOf(SteleException.class);
    }

    cluster.stop(0);
    Files.delete(configs.get(0).node().dataDir().resolve("CORRUPT"));
    start(0);
    assertThat(value(0)).isEqualTo("single");
  }

  @Test
  void nodeRestoredAloneStopsBesideAQuorumOfTheSameFile() throws Exception {
    Path backup = save();
    restore(backup, 0, 1, 2);
    cluster.isolate(0);
    startAlone(0);
    start(1, 2);
    cluster.heal();

    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .until(() -> Files.exists(configs.get(0).node().dataDir().resolve("CORRUPT")));
    write(1, "pair");

    cluster.stop(2);
    assertStaysMember(1);
    start(2);

    wipe(0);
    cluster.restart(0, config -> alone(config, config.cluster().secret(), true));
    awaitReady(0);
    assertThat(value(0)).isEqualTo("pair");
  }

  @Test
  void restoringAgainNodeByNodeBeginsANewCluster() throws Exception {
    Path backup = save();
    restore(backup, 0, 1, 2);
    start(0, 1);
    restore(backup, 2);
    start(2);
    write(0, "damage");
    assertThat(value(2)).isEqualTo("damage");
    int leader = cluster.awaitLeader(LocalCluster.START_TIMEOUT);
    int first = (leader + 1) % 3;
    int second = (leader + 2) % 3;

    restore(backup, first);
    cluster.restart(first);
    awaitForeignPeer(first);
    assertThat(cluster.node(first).whyNotReady()).isPresent();

    restore(backup, second);
    start(second);
    restore(backup, leader);
    start(leader);
    assertThat(value(leader)).isEqualTo("saved");
  }

  @Test
  void memberOfAnEarlierRestoreCountsForNoQuorum() throws Exception {
    Path backup = save();
    restore(backup, 0, 1, 2);
    start(0, 1, 2);
    try (StoreClient client = client(2).build()) {
      IntStream.range(0, 30).forEach(i -> put(client, KEY, "old" + i));
    }
    assertThat(value(2)).isEqualTo("old29");
    cluster.stop(2);
    restore(backup, 0, 1);
    awaitNextEpoch();
    start(0, 1);
    write(0, "new");
    int leader = cluster.awaitLeader(LocalCluster.START_TIMEOUT);

    // After its first flush, the leader sends snapshot notifications instead of entries.
    cluster.restart(2);
    awaitForeignPeer(2);
    cluster.stop(1 - leader);
    try (StoreClient client = client(leader).requestTimeout(Duration.ofSeconds(3)).build()) {
      assertThatThrownBy(() -> put(client, KEY, "lost")).hasCauseInstanceOf(SteleException.class);
    }
  }

  @Test
  void configurationOfAnotherRestoreRemovesNoNode() throws Exception {
    Path backup = save();
    restore(backup, 0, 1, 2);
    start(1, 2);
    cluster.stop(1);
    cluster.stop(2);
    awaitNextEpoch();
    startAlone(0);

    cluster.restart(1);
    assertStaysMember(1);
  }

  /** Each election logs the configuration, so this node's ends up later than that of the others. */
  private void startAlone(int node) throws InterruptedException {
    cluster.restart(node, config -> alone(config, config.cluster().secret(), false));
    awaitReady(node);
    for (int i = 0; i < 3; i++) {
      cluster.stop(node);
      start(node);
    }
  }

  /** An epoch is the second in which it began. */
  private static void awaitNextEpoch() {
    long now = Instant.now().getEpochSecond();
    await().until(() -> Instant.now().getEpochSecond() > now);
  }

  /** A node asks its peers whether it was removed after 3 s without a leader. */
  private void assertStaysMember(int node) {
    await()
        .during(Duration.ofSeconds(6))
        .atMost(Duration.ofSeconds(12))
        .until(() -> !cluster.node(node).wasRemoved());
  }

  private void awaitForeignPeer(int node) {
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() ->
            assertThat(LocalRelay.http(http(node), "/metrics"))
                .containsPattern("FOREIGN_PEER.* 1"));
  }

  private String http(int node) {
    return configs.get(node).http().listen().toString();
  }

  static StoreConfig foundingByMajority(StoreConfig config) {
    StoreConfig.Cluster all = config.cluster();
    return with(config, all.secret(), all.nodes(), false, StoreConfig.Founding.MAJORITY);
  }

  private static StoreConfig alone(StoreConfig config, String secret, boolean joins) {
    return with(config, secret, List.of(config.address()), joins, config.cluster().founding());
  }

  private static StoreConfig with(
      StoreConfig config,
      String secret,
      List<NodeAddress> nodes,
      boolean joins,
      StoreConfig.Founding founding) {
    StoreConfig.Cluster all = config.cluster();
    return new StoreConfig(
        new StoreConfig.Cluster(
            all.name(), secret, "", nodes, joins, all.kinds(), all.auth(), all.rejoin(), founding),
        config.node(),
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

  private Path save() {
    write(0, "saved");
    Path backup = folder.resolve("backup");
    String endpoint = cluster.endpoints().get(0);
    assertThat(
            stele("snapshot", "save", backup.toString(), "--timeout=30s", "--endpoints", endpoint))
        .endsWith("exit code 0");
    return backup;
  }

  private void restore(Path file, int... nodes) throws IOException {
    wipe(nodes);
    for (int node : nodes) {
      try (SnapshotRestore backup = SnapshotRestore.open(file, OptionalLong.empty())) {
        DataRestore.run(backup, configs.get(node), bytes -> {});
      }
    }
  }

  private void wipe(int... nodes) throws IOException {
    for (int node : nodes) {
      cluster.kill(node);
      Files.move(configs.get(node).node().dataDir(), folder.resolve("old-" + files++));
    }
  }

  private void start(int... nodes) throws InterruptedException {
    IntStream.of(nodes).forEach(cluster::restart);
    for (int node : nodes) {
      awaitReady(node);
    }
  }

  private void awaitReady(int node) throws InterruptedException {
    assertThat(cluster.node(node).awaitReady(LocalCluster.START_TIMEOUT))
        .as(() -> "n" + node + ": " + cluster.node(node).whyNotReady())
        .isTrue();
  }

  private void awaitClaimed(int node) {
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(
            () -> assertThat(cluster.node(node).whyNotReady().orElse("")).contains(CLAIMED));
  }

  private void write(int node, String value) {
    try (StoreClient client = client(node).build()) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
      put(client, KEY, value);
    }
  }

  private String value(int node) {
    try (StoreClient client = client(node).build()) {
      return read(client, KEY, ReadMode.linearizable());
    }
  }

  private StoreClientBuilder client(int node) {
    return LocalRelay.client(List.of(cluster.endpoints().get(node))).discovery(false);
  }
}
