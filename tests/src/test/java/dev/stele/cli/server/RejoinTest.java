// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.put;
import static dev.stele.cli.server.LocalRelay.read;
import static dev.stele.cli.server.LocalRelay.stele;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership.Members;
import dev.stele.server.port.Membership.Repairs;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Nodes that lose or damage their data, and return under their own ids. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class RejoinTest {
  private static final Duration TIMEOUT = LocalCluster.START_TIMEOUT;

  @TempDir Path folder;
  private LocalCluster cluster;
  private int moves;

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void aLeaderThatLostItsDataRejoinsAndItsOldDiskIsRefused() throws Exception {
    start(3, Map.of("tls.mode", "allow"));
    int node = cluster.awaitLeader(TIMEOUT);
    Path old = wipe(node);
    cluster.restart(node);
    awaitRepaired(node);

    wipe(node);
    Files.move(old, data(node));
    cluster.restart(node);
    awaitUnready(node, "this data is obsolete");
    assertThat(stele("cluster", "rejoin", data(node).toString())).endsWith("exit code 0");
    awaitRepaired(node);
    assertThat(setAside(node).resolve("CAUSE")).content().contains("obsolete");
    await().untilAsserted(() -> assertThat(status(node)).contains("SET_ASIDE"));

    // The repaired node counts: the quorum now needs it, and so it keeps its data.
    cluster.kill((node + 1) % 3);
    write(node, "app/later");
    await()
        .alias("the leader misses the killed node")
        .atMost(TIMEOUT)
        .until(() ->
            needsForQuorum(
                cluster.node(cluster.awaitLeader(TIMEOUT)).membership().repairs().orElseThrow(),
                node));
    assertThat(stele("cluster", "rejoin", data(node).toString()))
        .contains("keeps its data", "quorum")
        .endsWith("exit code 3");
  }

  @Test
  void aRunningLeaderRejoinsOnRequest() throws Exception {
    start(3, Map.of());
    int leader = cluster.awaitLeader(TIMEOUT);

    assertThat(stele("cluster", "rejoin", data(leader).toString()))
        .contains("has set its data aside")
        .endsWith("exit code 0");

    awaitRepaired(leader);
  }

  @Test
  void aLeaderStaysOpenUntilASuccessorConsents() throws Exception {
    start(3, Map.of("raft.election-timeout-min", "7s", "raft.election-timeout-max", "8s"));
    int leader = cluster.awaitLeader(TIMEOUT);
    Repairs beforeRequest = cluster.node(leader).membership().repairs().orElseThrow();
    // It still counts the others as alive.
    cluster.isolate(leader);

    assertThat(stele("cluster", "rejoin", data(leader).toString())).contains("keeps its data");

    cluster.heal();
    assertThat(cluster.node(leader).awaitReady(TIMEOUT)).isTrue();
    assertThat(cluster.node(leader).membership().repairs()).containsSame(beforeRequest);
  }

  @Test
  void theOnlyVoterKeepsItsDataAndSaysWhy() throws Exception {
    start(1, Map.of());

    assertThat(stele("cluster", "rejoin", data(0).toString()))
        .contains("keeps its data", "only 0 of 1 voters")
        .endsWith("exit code 3");

    assertHasTheData(0);
  }

  @Test
  void startErrorOfADamagedNodeSaysWhyItsRejoinWasRefused() throws Exception {
    start(1, Map.of());
    damageLog(0);
    assertThat(stele("cluster", "rejoin", data(0).toString())).endsWith("exit code 0");

    assertThatThrownBy(() -> cluster.restart(0))
        .hasMessageContainingAll("the Raft log is damaged", "rejoin was refused", "cluster.nodes")
        .hasFieldOrPropertyWithValue("exitCode", 2);
  }

  @Test
  void twoOfFiveRejoinFromSnapshotsAndALearnerStaysALearner() throws Exception {
    start(
        5,
        Map.of("raft.segment-size", "1MiB", "raft.keep-log", "0B", "storage.flush-interval", "1s"));
    int learner = cluster.startNewcomer();
    NodeAddress at = cluster.address(learner);
    assertThat(
            stele(
                "cluster",
                "add",
                at.id(),
                "--api",
                at.api(),
                "--raft",
                at.raft(),
                "--learner",
                "--timeout=30s",
                "--endpoints",
                cluster.endpoints().get(0)))
        .endsWith("exit code 0");
    try (StoreClient client = LocalRelay.client(cluster.endpoints()).build()) {
      for (int i = 0; i < 200; i++) {
        put(client, "app/large", "x".repeat(15_000) + i);
      }
    }
    for (int node = 0; node < cluster.size(); node++) {
      Path raft = data(node).resolve("raft");
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .until(() -> segments(raft).stream().noneMatch(it -> it.toString().contains("log_0-")));
    }
    List<Integer> lost = List.of(0, 1, learner);
    for (int node : lost) {
      wipe(node);
    }
    lost.forEach(cluster::restart);
    assertThat(cluster.awaitReady(TIMEOUT.multipliedBy(2))).isTrue();
    lost.forEach(this::assertHasTheData);
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          Members members = cluster.node(2).membership().members();
          assertThat(members.voters()).hasSize(5);
          assertThat(members.learners()).containsExactly(at);
        });
  }

  @Test
  void withoutAQuorumAnEmptyNodeWaitsAndDoesNotVote() throws Exception {
    start(3, Map.of());
    cluster.kill(0);
    cluster.kill(1);
    wipe(2);
    cluster.restart(2);
    cluster.restart(1);
    awaitUnready(2, "disaster-recovery.md");
    awaitUnready(2, "is not a member, or has lost its data. A new node needs `stele cluster add`");

    assertThat(cluster.node(1).awaitReady(Duration.ofSeconds(5))).isFalse();
    assertThat(cluster.node(2).leadership().standing().term()).isZero();
    cluster.restart(0);
    awaitRepaired(2);
  }

  @Test
  void aLeaderThatHasJustLostItsQuorumRepairsNothing() throws Exception {
    start(3, Map.of("raft.election-timeout-min", "7s", "raft.election-timeout-max", "8s"));
    int leader = cluster.awaitLeader(TIMEOUT);
    int first = (leader + 1) % 3;
    int second = (leader + 2) % 3;
    Path old = wipe(first);
    Repairs repairs = cluster.node(leader).membership().repairs().orElseThrow();
    await()
        .alias("the leader misses the first node")
        .atMost(TIMEOUT)
        .until(() -> needsForQuorum(repairs, second));

    // The leader still counts this one as alive when the first one returns.
    wipe(second);
    cluster.restart(first);
    await()
        .atMost(TIMEOUT)
        .until(() -> cluster.node(leader).leadership().role() != Leadership.Role.LEADER);
    assertThat(cluster.node(first).revision()).isZero();

    // A configuration without the old incarnation would have made its disk useless.
    wipe(first);
    Files.move(old, data(first));
    cluster.restart(first);
    assertThat(cluster.node(first).awaitReady(TIMEOUT)).isTrue();
    assertHasTheData(first);
  }

  @Test
  void emptyFoundersFormNoClusterWhileANodeThatWasAddedLaterHasTheData() throws Exception {
    start(3, Map.of());
    addVoter();
    cluster.kill(2);
    wipe(0);
    wipe(1);
    cluster.restart(0);
    awaitUnready(0, "n3 has the cluster's data");
    cluster.restart(1);
    awaitUnready(1, "n3 has the cluster's data");
    assertThat(cluster.node(0).leadership().standing().term()).isZero();
    assertThat(cluster.node(1).leadership().standing().term()).isZero();
  }

  @Test
  void belowLevelSixOrWithTheSettingOffAnEmptyNodeWaits() throws Exception {
    start(3, Map.of("node.max-feature-level", "5"));
    wipe(2);
    cluster.restart(2);
    awaitUnready(2, "feature level 5");
    assertThat(cluster.node(2).leadership().standing().term()).isZero();
    cluster.close();

    start(3, Map.of("cluster.rejoin", "off"));
    wipe(2);
    cluster.restart(2);
    awaitUnready(2, "cluster.rejoin is off");
    assertThat(cluster.node(2).awaitReady(Duration.ofSeconds(5))).isFalse();
    assertThat(cluster.node(2).leadership().standing().term()).isZero();
  }

  @Test
  void aDamagedNodeRejoinsByItselfOnceUntilItsOldDataIsDeleted() throws Exception {
    start(3, Map.of("cluster.rejoin", "damaged"));
    damageLog(2);
    cluster.kill(1);
    assertThatThrownBy(() -> cluster.restart(2))
        .as("a restart helps once there is a quorum")
        .hasFieldOrPropertyWithValue("exitCode", 3);
    cluster.restart(1);
    write(0, "app/quorum");
    cluster.restart(2);
    awaitRepaired(2);
    Path evidence = setAside(2);
    assertThat(evidence.resolve("CAUSE")).content().contains("the Raft log is damaged");

    damageLog(2);
    assertThatThrownBy(() -> cluster.restart(2))
        .hasMessageContaining("stele cluster rejoin")
        .hasFieldOrPropertyWithValue("exitCode", 2);
    Files.move(evidence, folder.resolve("evidence"));
    Path raft = data(2).resolve("raft");
    Files.createSymbolicLink(raft, Files.move(raft, folder.resolve("disk")));
    assertThatThrownBy(() -> cluster.restart(2))
        .as("no restart sets a linked part aside")
        .hasFieldOrPropertyWithValue("exitCode", 2);
    Files.delete(raft);
    Files.move(folder.resolve("disk"), raft);
    cluster.restart(2);
    awaitRepaired(2);
  }

  @Test
  void twoCorruptNodesRejoinOneAfterTheOther() throws Exception {
    start(3, Map.of("cluster.rejoin", "damaged"));
    for (int node = 0; node < 3; node++) {
      cluster.stop(node);
    }
    for (int node : List.of(1, 2)) {
      Files.writeString(data(node).resolve("CORRUPT"), "a bad block\ncode: corrupt\n");
    }
    for (int node : List.of(1, 2, 0)) {
      cluster.restart(node);
    }
    for (int node : List.of(1, 2)) {
      await()
          .atMost(TIMEOUT.multipliedBy(2))
          .until(() -> Files.notExists(data(node).resolve("CORRUPT")));
    }
    awaitRepaired(1);
    awaitRepaired(2);
  }

  @Test
  void aSingleFounderThatLostItsDataIsNotMistakenForItsFormerSelf() throws Exception {
    start(1, Map.of());
    addVoter();
    addVoter();
    wipe(0);
    cluster.restart(0);
    awaitUnready(0, "cluster.join: true");
    assertRefusesWrites(0);
    // It must not forget that while it is cut off.
    cluster.isolate(0);
    await().atMost(TIMEOUT).until(() -> Files.exists(data(0).resolve("CORRUPT")));
    cluster.kill(0);
    cluster.restart(0);
    assertRefusesWrites(0);
    cluster.heal();
    wipe(0);

    cluster.restart(0, any -> alone(0, true, cluster.node(1).config().cluster().secret()));

    awaitRepaired(0);
  }

  @Test
  void emptyFoundersWaitWhileAPeerIsSilentOrRefusesThem() throws Exception {
    start(3, Map.of());
    cluster.kill(0);
    wipe(1);
    wipe(2);
    cluster.restart(1);
    cluster.restart(2);

    assertThat(cluster.node(1).awaitReady(Duration.ofSeconds(8))).isFalse();
    awaitUnready(1, "waits for n0 before it forms a cluster");
    awaitUnready(1, "n0 does not respond");
    awaitUnready(1, "(" + cluster.node(1).config().cluster().nodes().getFirst().api() + ")");

    cluster.restart(0, any -> alone(0, false, "the-secret-of-another-cluster"));

    awaitUnready(1, "REJOINING, this node has no data, and founds no cluster");
    awaitUnready(1, "n0 refuses");
    assertThat(cluster.node(1).leadership().standing().term()).isZero();
  }

  /** A leader counts a dead node as alive for two election timeouts. */
  private static boolean needsForQuorum(Repairs ofLeader, int node) {
    return ofLeader.objectionToSetAside("n" + node, true).orElse("").contains("no quorum");
  }

  /** The leader can commit the change before the new node has heard of it. */
  private void addVoter() throws InterruptedException {
    assertThat(cluster.node(cluster.add(TIMEOUT)).awaitReady(TIMEOUT)).isTrue();
  }

  private void assertRefusesWrites(int node) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(
                    stele(
                        "put",
                        "desired/a",
                        "--replicas=1",
                        "--timeout=1s",
                        "--endpoints",
                        cluster.endpoints().get(node)))
                .contains("CORRUPT"));
  }

  /** The configuration of a node that lists only itself. */
  private StoreConfig alone(int node, boolean joins, String secret) {
    NodeAddress at = cluster.address(node);
    return StoreConfig.of(
        Map.of(
            "node.id",
            at.id(),
            "node.data-dir",
            data(node).toString(),
            "cluster.join",
            Boolean.toString(joins),
            "cluster.secret",
            secret,
            "cluster.nodes",
            at.id() + "=" + at.api() + "/" + at.raft(),
            "api.listen",
            at.api(),
            "raft.listen",
            at.raft(),
            "http.listen",
            "127.0.0.1:0",
            "raft.min-free-space",
            "0B",
            "storage.reserve",
            "0B"));
  }

  private void start(int nodes, Map<String, String> settings) throws InterruptedException {
    cluster = LocalCluster.start(nodes, settings);
    try (StoreClient client = LocalRelay.client(cluster.endpoints()).build()) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
    }
    write(0, "app/first");
  }

  private void write(int node, String key) {
    try (StoreClient client = client(node)) {
      put(client, key, "kept");
    }
  }

  private StoreClient client(int node) {
    return LocalRelay.client(List.of(cluster.endpoints().get(node))).discovery(false).build();
  }

  private Path wipe(int node) throws IOException {
    cluster.kill(node);
    return Files.move(data(node), folder.resolve("lost-" + moves++));
  }

  private void damageLog(int node) throws IOException {
    cluster.stop(node);
    Path segment = segments(data(node).resolve("raft")).get(0);
    byte[] bytes = Files.readAllBytes(segment);
    bytes[20] ^= 1;
    Files.write(segment, bytes);
  }

  private static List<Path> segments(Path raft) throws IOException {
    try (Stream<Path> files = Files.walk(raft)) {
      return files.filter(it -> it.getFileName().toString().startsWith("log_")).sorted().toList();
    }
  }

  private void awaitRepaired(int node) throws InterruptedException {
    assertThat(cluster.node(node).awaitReady(TIMEOUT))
        .as("ready: %s", cluster.node(node).whyNotReady())
        .isTrue();
    assertThat(cluster.node(node).membership().members().voters()).contains(cluster.address(node));
    // Another node may be under repair.
    await()
        .atMost(TIMEOUT)
        .untilAsserted(
            () -> assertThat(cluster.node(node).membership().members().voters()).hasSize(3));
    assertHasTheData(node);
  }

  private void assertHasTheData(int node) {
    try (StoreClient client = client(node)) {
      assertThat(read(client, "app/first", ReadMode.linearizable())).isEqualTo("kept");
    }
  }

  private void awaitUnready(int node, String why) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(cluster.node(node).whyNotReady().orElse("")).contains(why));
  }

  private String status(int node) {
    return stele("cluster", "status", "--endpoints", cluster.endpoints().get(node));
  }

  private Path setAside(int node) throws IOException {
    try (Stream<Path> inside = Files.list(data(node))) {
      return inside.filter(it -> it.toString().contains("set-aside-")).findFirst().orElseThrow();
    }
  }

  private Path data(int node) {
    return cluster.directory().resolve("n" + node);
  }
}
