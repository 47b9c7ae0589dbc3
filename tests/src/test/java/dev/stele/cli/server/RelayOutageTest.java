// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.TIMEOUT;
import static dev.stele.cli.server.LocalRelay.client;
import static dev.stele.cli.server.LocalRelay.put;
import static dev.stele.cli.server.LocalRelay.read;
import static dev.stele.cli.server.LocalRelay.stele;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.upgrade.MaxLevel;
import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.replica.Replica;
import dev.stele.server.boot.SetAside;
import dev.stele.server.boot.config.EffectiveSettings;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.model.Limits;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Relays whose cluster stops, moves on without them, or is replaced. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class RelayOutageTest {
  private static LocalCluster cluster(Map<String, String> settings) throws InterruptedException {
    LocalCluster cluster = LocalCluster.start(1, settings);
    try (StoreClient client = client(cluster.endpoints()).build()) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes().withMaxBodyBytes(256 << 10)).join();
      put(client, "app/a", "1");
    }
    return cluster;
  }

  @Test
  void relayThatRestartsWithoutTheNodesLoadsANewReplicaWhichThenMissesNothing()
      throws InterruptedException {
    try (LocalCluster cluster = cluster(Map.of());
        LocalRelay relay = new LocalRelay(cluster, "r0").start().ready();
        StoreClient atNodes = client(cluster.endpoints()).build();
        StoreClient atRelay = client(List.of(relay.endpoint())).build()) {
      long last = put(atNodes, "app/b", "2");
      assertThat(read(atRelay, "app/b", ReadMode.atLeast(last))).isEqualTo("2");
      cluster.stop(0);
      long stoppedNanos = System.nanoTime();
      await()
          .atMost(TIMEOUT)
          .until(() -> relay.get("http", "/metrics").matches("(?s).*alarm=\"UPSTREAM\"\\S* 1.*"));
      relay.server().kill();
      relay.start().ready();

      BlockingQueue<Long> revisions = new LinkedBlockingQueue<>();
      Duration outage = Duration.ofNanos(System.nanoTime() - stoppedNanos);
      try (Replica replica = atRelay.replica(Selector.prefix("app/")).name("edge").start();
          Watch watch =
              atRelay
                  .watch(Selector.prefix("app/"))
                  .from(last)
                  .stayWithoutLeader()
                  .start(
                      batch -> batch.events().forEach(event -> revisions.add(event.revision())))) {
        replica.awaitReady(TIMEOUT);
        assertThat(replica.view().size()).isEqualTo(2);
        assertThat(replica.view().age()).isBetween(outage, Duration.ofMinutes(5));
        assertThat(
                atRelay
                    .facts()
                    .get(Keys.bytes("app/a"), ReadMode.local())
                    .join()
                    .info()
                    .leaderContactAge())
            .isBetween(outage, Duration.ofMinutes(5));

        cluster.restart(0);
        List<Long> written = List.of(last, put(atNodes, "app/c", "3"), put(atRelay, "app/d", "4"));
        await()
            .atMost(TIMEOUT)
            .until(() -> replica.view().size() == 4 && watch.position() >= written.get(2));
        assertThat(revisions).containsExactlyElementsOf(written);
      }
    }
  }

  @Test
  void relayThatIsBehindTheLogInstallsASnapshot() throws InterruptedException {
    try (LocalCluster cluster =
            cluster(
                Map.of(
                    "raft.segment-size",
                    "1MiB",
                    "raft.keep-log",
                    "0B",
                    "storage.flush-interval",
                    "100ms"));
        LocalRelay relay = new LocalRelay(cluster, "r0").start().ready();
        StoreClient atNodes = client(cluster.endpoints()).build();
        StoreClient atRelay = client(List.of(relay.endpoint())).build()) {
      relay.server().close();
      // The restart drops the checkpoint, for which the log is retained.
      cluster.stop(0);
      cluster.restart(0);
      await()
          .atMost(TIMEOUT)
          .until(() ->
              put(atNodes, "app/large", "x".repeat(200_000)) > 0 && !hasFirstSegment(cluster));
      put(atNodes, "app/a", "2");

      // If its first poll times out, the relay is ready with the state that it saved.
      relay.start().ready();
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() -> assertThat(read(atRelay, "app/a", ReadMode.local())).isEqualTo("2"));
    }
  }

  private static boolean hasFirstSegment(LocalCluster cluster) {
    try (Stream<Path> files = Files.walk(cluster.directory().resolve("n0/raft"))) {
      return files.anyMatch(
          file -> file.getFileName().toString().matches("log_(0-.*|inprogress_0)"));
    } catch (IOException | UncheckedIOException purging) {
      return true;
    }
  }

  @Test
  void relayFollowsARestoreButKeepsItsDataFromAnotherCluster(@TempDir Path directory)
      throws IOException, InterruptedException {
    try (LocalCluster cluster = cluster(Map.of());
        LocalRelay relay = new LocalRelay(cluster, "r0").start().ready()) {
      String backup = directory.resolve("backup").toString();
      StoreConfig node = cluster.node(0).config();
      assertThat(stele("snapshot", "save", backup, "--endpoints", cluster.endpoints().get(0)))
          .endsWith("code 0");
      try (StoreClient atRelay = client(List.of(relay.endpoint())).build()) {
        put(atRelay, "app/a", "lost");
      }
      cluster.stop(0);

      Map<String, String> settings = new HashMap<>(EffectiveSettings.of(node));
      settings.put("cluster.secret", node.cluster().secret());
      settings.put("node.data-dir", directory.resolve("other").toString());
      cluster.restart(0, old -> StoreConfig.of(settings));
      relay.awaitRefusal("but the relay's data is of cluster");
      cluster.stop(0);

      settings.put("node.data-dir", directory.resolve("restored").toString());
      List<String> restore =
          new ArrayList<>(List.of("snapshot", "restore", backup, "--config", "/dev/null"));
      settings.forEach((key, value) -> restore.addAll(List.of("--set", key + "=" + value)));
      assertThat(stele(restore.toArray(String[]::new))).endsWith("code 0");
      cluster.restart(0, old -> StoreConfig.of(settings));
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(relay.get("web", "/v1/cluster/hello"))
                  .containsPattern("\"epoch\": ?\"?1"));
      relay.ready();
      try (StoreClient atRelay = client(List.of(relay.endpoint())).build()) {
        assertThat(read(atRelay, "app/a", ReadMode.local())).isEqualTo("1");
      }

      List<Path> kept = SetAside.list(cluster.directory().resolve("r0"));
      assertThat(kept).hasSize(1);
      Path rescued = directory.resolve("rescued");
      assertThat(stele("snapshot", "recover", kept.getFirst().toString(), rescued.toString()))
          .endsWith("code 0");
      try (SnapshotReader reader = SnapshotReader.open(rescued)) {
        SnapshotFact fact = reader.next().orElseThrow();
        assertThat(fact.key()).isEqualTo("app/a");
        assertThat(fact.body()).asString(StandardCharsets.UTF_8).isEqualTo("lost");
      }
    }
  }

  @Test
  void relayNeedsFeatureLevel5AndItsOwnDataDirectory() throws InterruptedException {
    try (LocalCluster cluster = cluster(Map.of("node.max-feature-level", "4"));
        LocalRelay relay = new LocalRelay(cluster, "n0")) {
      try (LocalRelay early = new LocalRelay(cluster, "r0").start()) {
        early.awaitRefusal("relays need feature level 5");
      }
      cluster.stop(0);
      assertThatThrownBy(relay::start)
          .hasMessageContaining("belongs to a node, but relay.upstreams is set");
    }
  }

  @Test
  void olderRelayBlocksTheNextFeatureLevel() throws InterruptedException {
    try (LocalCluster cluster = cluster(Map.of("node.max-feature-level", "5"));
        LocalRelay relay = new LocalRelay(cluster, "r0").set("node.max-feature-level", "5");
        StoreClient client = client(cluster.endpoints()).build()) {
      relay.start().ready();
      await().until(() -> !client.cluster().status().join().relays().isEmpty());
      cluster.stop(0);
      cluster.restart(0, MaxLevel.NONE);

      // A relay that needs more than a second to respond blocks it with another message.
      await()
          .untilAsserted(() ->
              assertThat(
                      LocalRelay.stele(
                          "cluster", "level", "--raise", "--endpoints", cluster.endpoints().get(0)))
                  .contains("6 is blocked by r0", "relay r0 supports levels up to 5")
                  .endsWith("code 1"));
      await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> client.cluster().raiseFeatureLevel(6).join())
                  .hasMessageContaining("relay r0 supports levels up to 5"));

      relay.close();
      relay.set("node.max-feature-level", "0").start().ready();
      await()
          .until(() -> client.cluster().status().join().featureLevel() == Limits.FEATURE_LEVEL_MAX);
    }
  }

  @Test
  void configurationOfARelayNeedsACredentialAndAnAddress() {
    assertThatThrownBy(() ->
            StoreConfig.of(
                Map.of(
                    "relay.upstreams",
                    "n0:7400",
                    "api.listen",
                    "0.0.0.0:7400",
                    "cluster.join",
                    "true")))
        .hasMessageContainingAll("stele cert relay", "relay.advertise", "cluster.join");
    assertThatThrownBy(() -> StoreConfig.of(Map.of("relay.upstreams", "n0:70000")))
        .hasMessageContaining("relay.upstreams");
  }
}
