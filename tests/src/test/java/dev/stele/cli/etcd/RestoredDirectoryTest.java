// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.common.DurableFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The ways in which etcd's users restore a snapshot and start on it. */
@Tag("integration")
final class RestoredDirectoryTest {
  private static final String OTHERS = ",b=http://127.0.0.2:1,c=http://127.0.0.3:1";

  @TempDir static Path directory;
  private static Path backup;

  @BeforeAll
  static void save() throws Exception {
    backup = directory.resolve("backup.db");
    try (RealEtcd etcd = RealEtcd.start(directory)) {
      etcd.client.put("key", "value");
      RealEtcd.snapshot("save", backup.toString(), "--endpoints=" + etcd.url);
    }
  }

  private static Path restore(Path data, String peerUrl, String others) throws Exception {
    DurableFiles.REAL.delete(data);
    RealEtcd.snapshot(
        "restore",
        backup.toString(),
        "--name=a",
        "--data-dir=" + data,
        "--initial-advertise-peer-urls=" + peerUrl,
        "--initial-cluster=a=" + peerUrl + others);
    return data.resolve("member");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", OTHERS})
  void forceNewClusterServesTheSnapshotAloneAtEveryStart(String others) throws Exception {
    try (ServedMember a = new ServedMember(directory, "a")) {
      String peerUrl = a.peerUrl.replace("https", "http");
      String clientUrl = a.clientUrl.replace("https", "http");
      List<String> flags =
          List.of(
              "--name=a",
              "--listen-client-urls=" + clientUrl,
              "--listen-peer-urls=" + peerUrl,
              "--force-new-cluster");
      restore(a.data, peerUrl, others);
      // A start that ends before its first election.
      String id =
          EtcdServeCommand.prepare(ServedMember.terminal(directory, Map.of()), flags)
              .config()
              .node()
              .id();

      for (int start = 0; start < 2; start++) {
        assertThat(a.startWith(flags).ready().server().nodeId()).isEqualTo(id);
        assertThat(
                ServedMember.run(
                    directory,
                    "etcdctl get key --dial-timeout=30s --command-timeout=30s --endpoints="
                        + clientUrl))
            .endsWith("value");
        a.close();
      }
    }
  }

  /** After 3.7, etcdutl writes no Raft snapshot. With --wal-dir, the log is elsewhere. */
  @Test
  void theLogAndTheRaftSnapshotNameTheSameMembers() throws Exception {
    Path onlyLog = restore(directory.resolve("log"), "http://127.0.0.1:1", OTHERS);
    Files.delete(onlyLog.resolve("snap/0000000000000001-0000000000000003.snap"));
    Path onlySnapshot = restore(directory.resolve("snapshot"), "http://127.0.0.1:1", OTHERS);
    DurableFiles.REAL.delete(onlySnapshot.resolve("wal"));

    assertThat(RestoredMembers.read(onlyLog, 3)).isEqualTo(RestoredMembers.read(onlySnapshot, 3));
  }

  @Test
  void aLogWithWritesIsRefusedEvenIfTheDatabaseHasNoneOfThem() throws Exception {
    try (RealEtcd etcd = RealEtcd.restore(backup, directory.resolve("used"))) {
      etcd.client.put("key", "later");
    }

    assertThatThrownBy(() -> RestoredMembers.read(directory.resolve("used/etcd/member"), 1))
        .hasMessageContaining("etcd has run");
  }
}
