// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigBuilder;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.proxy.TcpProxy;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A node's machine is cloned, or its disk is reverted, and it starts with unchanged settings. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class CopiedNodeTest {
  private static final Duration TIMEOUT = LocalCluster.START_TIMEOUT;

  /** Longer than the nodes need for an election. */
  private static final Duration ELECTION = Duration.ofSeconds(6);

  @TempDir Path folder;
  private LocalCluster cluster;
  private List<StoreConfig> configs;

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void aCloneIsNotElectedEvenIfItHasTheBestLogAndTheDoctorNamesIt() throws Exception {
    start(3);
    cluster.stop(2);
    write(0, "app/acknowledged");
    cluster.kill(1);
    cluster.kill(0);
    NodeAddress at = MovedConfigs.elsewhere(0);
    ConfigBuilder config =
        unchanged(0).dataDir(image(0)).set("api.listen", at.api()).set("raft.listen", at.raft());
    cluster.restart(2);

    try (StoreServer clone = StoreServer.start(config.build())) {
      awaitDoctor(2, "copied-node", at.raft(), "runs as n0, but nothing responds");
      assertThat(clone.whyNotReady()).isPresent();
      assertThat(cluster.node(2).whyNotReady()).isPresent();

      cluster.mend();
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() -> assertThat(clone.whyNotReady().orElse("")).contains("it is a copy"));
      awaitDoctor(2, at.raft(), "runs as n0, but another process responds");
      assertAllHave("app/acknowledged");
    }
  }

  @Test
  void aCloneWhoseOriginalIsCutOffIsNotElectedAndTheDoctorNamesIt() throws Exception {
    start(3);
    cluster.stop(2);
    write(0, "app/acknowledged");
    cluster.kill(1);
    cluster.kill(0);
    NodeAddress at = MovedConfigs.elsewhere(0);
    ConfigBuilder config =
        unchanged(0).dataDir(image(0)).set("api.listen", at.api()).set("raft.listen", at.raft());
    cluster.restart(2);
    ServerSocket silence = silenceRaftAddress(0);

    try (silence;
        StoreServer clone = StoreServer.start(config.build())) {
      // The original may be in another quorum behind the silence.
      awaitDoctor(2, "copied-node", at.raft(), "runs as n0, but nothing responds");
      assertThat(clone.whyNotReady()).isPresent();
      assertThat(cluster.node(2).whyNotReady()).isPresent();

      silence.close();
      cluster.mend();
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() -> assertThat(clone.whyNotReady().orElse("")).contains("it is a copy"));
      awaitDoctor(2, "copied-node", at.raft(), "runs as n0, but another process responds");
      assertAllHave("app/acknowledged");
    }
  }

  @Test
  void aRevertedFollowerElectsNoLogWithoutItsWritesEvenAfterARestart() throws Exception {
    start(3);
    cluster.stop(2);
    cluster.stop(1);
    Path image = image(1);
    cluster.restart(1);
    write(1, "app/acknowledged");
    // The first write's commit reaches both nodes with the second.
    write(1, "app/later");
    cluster.kill(1);
    revert(1, image);
    await().atMost(TIMEOUT).until(() -> cluster.leader().isEmpty());

    cluster.restart(1);
    awaitDoctor(1, "copied-node", "runs on an earlier copy of its data");
    cluster.kill(0);
    cluster.kill(1);
    cluster.restart(1);
    cluster.restart(2);
    await().during(ELECTION).atMost(TIMEOUT).until(this::requireNoLeader);

    cluster.mend();
    assertAllHave("app/acknowledged");
    await().atMost(TIMEOUT).until(() -> !Files.exists(data(1).resolve("raft/acknowledged")));
  }

  @Test
  void aRevertedVoterOfTwoCatchesUp() throws Exception {
    start(2);
    cluster.stop(1);
    Path image = image(1);
    cluster.mend();
    write(1, "app/acknowledged");
    write(1, "app/later");
    cluster.kill(1);
    revert(1, image);
    await().atMost(TIMEOUT).until(() -> cluster.leader().isEmpty());

    cluster.mend();

    assertAllHave("app/acknowledged");
  }

  @Test
  void aFirstMemberThatIsRevertedToBeforeTheClusterGrewStopsWhenTheLeaderCalls() throws Exception {
    start(1);
    cluster.stop(0);
    Path image = image(0);
    cluster.mend();
    cluster.add(TIMEOUT);
    cluster.add(TIMEOUT);
    cluster.kill(0);
    write(1, "app/acknowledged");
    long term = term(cluster.awaitLeader(TIMEOUT));
    revert(0, image);
    cluster.isolate(0);
    do {
      cluster.kill(0);
      cluster.restart(0);
      assertThat(cluster.node(0).awaitReady(TIMEOUT)).isTrue();
    } while (term(0) < term);

    cluster.heal();

    await().atMost(TIMEOUT).until(() -> Files.exists(data(0).resolve("CORRUPT")));
    write(1, "app/later");
    assertThat(cluster.node(2).awaitReady(TIMEOUT)).isTrue();
  }

  @Test
  void aLeaderThatItsMembersCannotReachAtItsAddressGivesWay() throws Exception {
    start(3);
    cluster.stop(0);
    String raft = MovedConfigs.elsewhere(0).raft();
    InetSocketAddress listed =
        TcpProxy.Route.to(configs.get(0).cluster().nodes().getFirst().raft()).server();
    try (var _ = new TcpProxy(listed, () -> TcpProxy.Route.to(raft))) {
      cluster.restart(0, old -> unchanged(0).set("raft.listen", raft).build());
      transferToFirstNode();
    }

    await().atMost(TIMEOUT).until(() -> cluster.leader().orElse(0) != 0);

    write(1, "app/later");
  }

  @Test
  void aLeaderWhoseApiPortItsMembersCannotCallGivesWay() throws Exception {
    start(3);
    cluster.stop(0);
    String api = MovedConfigs.elsewhere(0).api();
    InetSocketAddress listed =
        TcpProxy.Route.to(configs.get(0).cluster().nodes().getFirst().api()).server();
    try (var _ = new TcpProxy(listed, () -> TcpProxy.Route.to(api))) {
      cluster.restart(0, old -> unchanged(0).set("api.listen", api).build());
      transferToFirstNode();
    }

    await().atMost(TIMEOUT).until(() -> cluster.leader().orElse(0) != 0);

    write(1, "app/later");
  }

  @Test
  void theDoctorDoesNotTakeAMemberWithABlockedAddressForACertainClone() throws Exception {
    start(3);
    IntStream.range(0, 3).forEach(cluster::kill);
    String raft = MovedConfigs.elsewhere(0).raft();
    cluster.restart(0, old -> unchanged(0).set("raft.listen", raft).build());
    cluster.restart(1);

    awaitDoctor(1, "runs as n0", "or that address is blocked", "make its address reachable");
  }

  @Test
  void aMemberThatItsPeerCannotCallCompletesAQuorumAndIsNotTakenForAClone() throws Exception {
    stopAllWithTheBestLogAtFirstNode();
    cluster.cut(1, 0);
    cluster.restart(0);
    assertElectsWithoutAlarm();
  }

  @Test
  void aMemberWithABlockedApiPortCompletesAQuorumAndIsNotTakenForAClone() throws Exception {
    stopAllWithTheBestLogAtFirstNode();
    String elsewhere = MovedConfigs.elsewhere(0).api();
    cluster.restart(0, old -> unchanged(0).set("api.listen", elsewhere).build());
    assertElectsWithoutAlarm();
  }

  @Test
  void aQuorumThatReachesOnlyRaftPortsElectsALeaderThatServesItsOwnClients() throws Exception {
    start(3);
    IntStream.range(0, 3).forEach(cluster::kill);
    List<String> apis = List.of(MovedConfigs.elsewhere(0).api(), MovedConfigs.elsewhere(1).api());

    cluster.restart(0, old -> unchanged(0).set("api.listen", apis.get(0)).build());
    cluster.restart(1, old -> unchanged(1).set("api.listen", apis.get(1)).build());

    await().atMost(TIMEOUT).until(() -> cluster.leader().isPresent());
    String leader = apis.get(cluster.leader().orElseThrow());
    try (StoreClient client = client(leader)) {
      LocalRelay.put(client, "app/later", "written");
      assertThat(LocalRelay.read(client, "app/later", ReadMode.linearizable()))
          .isEqualTo("written");
    }
  }

  private void start(int nodes) throws InterruptedException {
    cluster = LocalCluster.start(nodes);
    configs = IntStream.range(0, nodes).mapToObj(node -> cluster.node(node).config()).toList();
    try (StoreClient client = client(0)) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
    }
    cluster.mend();
  }

  private void stopAllWithTheBestLogAtFirstNode() throws InterruptedException {
    start(3);
    cluster.stop(1);
    write(0, "app/acknowledged");
    cluster.stop(2);
    cluster.kill(0);
  }

  /** Starts n1 beside n0, which has the better log. */
  private void assertElectsWithoutAlarm() throws Exception {
    cluster.restart(1);

    await().atMost(TIMEOUT).until(() -> cluster.leader().isPresent());

    await()
        .during(Duration.ofMillis(Evidence.UNREACHABLE_MILLIS))
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(doctor(1)).contains("n0").doesNotContain("copied-node"));
  }

  /** A listener that never responds stands for a firewall that drops calls. */
  private ServerSocket silenceRaftAddress(int node) throws IOException {
    ServerSocket mute = new ServerSocket();
    mute.bind(TcpProxy.Route.to(configs.get(node).cluster().nodes().get(node).raft()).server());
    return mute;
  }

  private void transferToFirstNode() {
    await()
        .atMost(TIMEOUT)
        .until(() -> {
          LocalRelay.stele("cluster", "transfer", "n0", "--endpoints", endpoint(1));
          return cluster.leader().equals(OptionalInt.of(0));
        });
  }

  private ConfigBuilder unchanged(int node) {
    return MovedConfigs.listing(configs.get(node), configs.get(node).cluster().nodes());
  }

  private Path data(int node) {
    return configs.get(node).node().dataDir();
  }

  private Path image(int node) throws IOException {
    return RecoveryDrillTest.copy(data(node), folder.resolve("image"));
  }

  private void revert(int node, Path image) throws IOException {
    Files.move(data(node), folder.resolve("lost"));
    Files.move(image, data(node));
  }

  private long term(int node) {
    return cluster.node(node).leadership().standing().term();
  }

  private boolean requireNoLeader() {
    assertThat(cluster.leader()).isEmpty();
    return true;
  }

  private void awaitDoctor(int node, String... evidence) {
    await().atMost(TIMEOUT).untilAsserted(() -> assertThat(doctor(node)).contains(evidence));
  }

  private String doctor(int node) {
    return LocalRelay.stele("doctor", "-o", "json", "--endpoints", endpoint(node));
  }

  private void write(int node, String key) {
    try (StoreClient client = client(node)) {
      LocalRelay.put(client, key, key);
    }
  }

  private void assertAllHave(String key) {
    for (int node = 0; node < cluster.size(); node++) {
      try (StoreClient client = client(node)) {
        assertThat(LocalRelay.read(client, key, ReadMode.linearizable())).isEqualTo(key);
      }
      assertThat(data(node).resolve("CORRUPT")).doesNotExist();
    }
  }

  private StoreClient client(int node) {
    return client(endpoint(node));
  }

  private static StoreClient client(String endpoint) {
    return LocalRelay.client(List.of(endpoint)).discovery(false).requestTimeout(TIMEOUT).build();
  }

  private String endpoint(int node) {
    return cluster.endpoints().get(node);
  }
}
