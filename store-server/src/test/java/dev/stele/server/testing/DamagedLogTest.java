// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A byte goes bad in the leader's log, in an entry that a follower has yet to receive. */
final class DamagedLogTest {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final String MARK = "MARKED-ENTRY";

  @Test
  void theFollowerInstallsASnapshotAndTheAlarmNamesTheFile()
      throws InterruptedException, IOException {
    try (LocalCluster cluster = LocalCluster.start(3)) {
      int leader = cluster.awaitLeader(PATIENCE);
      int away = (leader + 1) % 3;
      cluster.kill(away);
      try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
        client.put("config/marked", MARK);
        for (int i = 0; i < 40; i++) {
          client.put("config/large", "x".repeat(12_000));
        }
        Path file = damage(cluster.node(leader).config().node().dataDir().resolve("raft"));

        cluster.restart(away);
        assertThat(cluster.awaitReady(PATIENCE)).isTrue();
        assertThat(client.status().getNodes(leader).getAlarmsList())
            .singleElement()
            .satisfies(
                alarm -> {
                  assertThat(alarm.getName()).isEqualTo("LOG_DAMAGED");
                  assertThat(alarm.getDetail()).contains(file.toString());
                });
      }
      try (RawClient client = new RawClient(cluster.endpoints().get(away))) {
        assertThat(client.get("config/marked").getFact().getBody()).isEqualTo(RawClient.body(MARK));
      }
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
