// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.NodeAlarm;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A byte goes bad in the leader's log, in an entry that a follower has yet to receive. */
@Tag("integration")
final class DamagedLogTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);
  private static final String MARK = "MARKED-ENTRY";

  @Test
  void theFollowerInstallsASnapshotAndTheAlarmNamesTheFile()
      throws InterruptedException, IOException {
    try (LocalCluster cluster = SteadyLeader.start(3)) {
      int leader = cluster.awaitLeader(MAX_WAIT);
      int away = (leader + 1) % 3;
      cluster.kill(away);
      try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
        writeMarkedEntry(client);
        Path file = damage(cluster.node(leader).config().node().dataDir().resolve("raft"));

        cluster.restart(away);
        assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
        assertThat(awaitAlarms(client, leader))
            .singleElement()
            .satisfies(alarm -> {
              assertThat(alarm.getName()).isEqualTo("LOG_DAMAGED");
              assertThat(alarm.getDetail()).contains(file.toString());
            });
      }
      try (RawClient client = new RawClient(cluster.endpoints().get(away))) {
        assertThat(client.get("config/marked").getFact().getBody()).isEqualTo(RawClient.body(MARK));
      }
    }
  }

  @Test
  void aRelayInstallsASnapshotToo() throws InterruptedException, IOException {
    try (LocalCluster cluster = LocalCluster.start(1);
        RawClient client = new RawClient(cluster.endpoints().get(0))) {
      StoreConfig node = cluster.node(0).config();
      StoreConfig config =
          StoreConfig.builder()
              .dataDir(cluster.directory().resolve("r0"))
              .set("node.id", "r0")
              .set("relay.upstreams", cluster.endpoints().get(0))
              .set("cluster.name", node.cluster().name())
              .set("cluster.secret", node.cluster().secret())
              .set("api.listen", "127.0.0.1:" + FreePorts.find())
              .set("http.listen", LocalCluster.FREE_PORT)
              .set("raft.min-free-space", "0B")
              .build();
      try (StoreServer relay = StoreServer.start(config)) {
        assertThat(relay.awaitReady(MAX_WAIT)).isTrue();
      }
      writeMarkedEntry(client);
      damage(node.node().dataDir().resolve("raft"));

      try (StoreServer relay = StoreServer.start(config)) {
        assertThat(relay.awaitReady(MAX_WAIT)).isTrue();
        // A relay that has not reached its node yet is ready with its old state.
        await().atMost(MAX_WAIT).until(() -> relay.revision() > 40);
      }
      assertThat(awaitAlarms(client, 0))
          .extracting(NodeAlarm::getName)
          .containsExactly("LOG_DAMAGED");
    }
  }

  /** On a slow machine, the stopped follower causes an alarm of its own. */
  private static List<NodeAlarm> awaitAlarms(RawClient client, int node) {
    return await()
        .until(
            () ->
                client.status().getNodes(node).getAlarmsList().stream()
                    .filter(alarm -> !alarm.getName().equals("VOTER_DOWN"))
                    .toList(),
            alarms -> !alarms.isEmpty());
  }

  /** The later entries evict it from the log's cache. */
  private static void writeMarkedEntry(RawClient client) {
    client.put("config/marked", MARK);
    for (int i = 0; i < 40; i++) {
      client.put("config/large", "x".repeat(12_000));
    }
  }

  private static Path damage(Path raft) throws IOException {
    Path file;
    try (Stream<Path> files = Files.walk(raft)) {
      file =
          files
              .filter(each -> each.getFileName().toString().startsWith("log_inprogress"))
              .findAny()
              .orElseThrow();
    }
    try (RandomAccessFile log = new RandomAccessFile(file.toFile(), "rw")) {
      log.seek(Files.readString(file, StandardCharsets.ISO_8859_1).indexOf(MARK));
      log.write('X');
    }
    return file;
  }
}
