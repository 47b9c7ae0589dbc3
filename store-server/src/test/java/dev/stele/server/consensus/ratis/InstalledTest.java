// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.consensus.ratis.LogFiles.Written;
import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks what a start does with the log when the store is a copy of another node's. */
final class InstalledTest {
  private static final String GROUP = RaftDirectory.groupId("test");
  private static final Bytes NODES = Bytes.utf8("nodes");

  @TempDir private Path raft;
  private LogFiles files;

  @BeforeEach
  void format() throws IOException {
    files = new LogFiles(raft.resolve(GROUP));
  }

  private void check(long term, long durable) throws IOException {
    new RaftLogChecker("n1", raft, GROUP, new LogPosition(term, durable)).run();
  }

  private long logFiles() throws IOException {
    try (Stream<Path> all = Files.list(files.current())) {
      return all.filter(file -> file.getFileName().toString().startsWith("log_")).count();
    }
  }

  private Path configuration() {
    return files.current().resolve("raft-meta.conf");
  }

  @Test
  void logEndingBeforeSnapshotIsDropped() throws IOException {
    files.closed(0, 10, 10);
    files.open(2, 10);
    Installed.write(raft, new LogPosition(1, 50), NODES);

    check(1, 50);

    assertThat(logFiles()).isZero();
    assertThat(configuration()).hasBinaryContent(NODES.unsafeArray());
    // Nothing need have been written before the next start.
    check(1, 50);
  }

  @Test
  void firstPeersAreOutdatedIfTheConfigurationIsLostAfterAPurge() throws IOException {
    ConfigurationFile file = new ConfigurationFile(raft, GROUP);
    LogPosition durable = new LogPosition(1, 50);
    Written first = files.closed(0, 10);
    files.open(51, 10);
    assertThat(file.isLostAfterPurge(durable)).as("a whole log").isFalse();

    Files.delete(first.file());
    assertThat(file.isLostAfterPurge(durable)).isTrue();

    files.saveConfiguration();
    assertThat(file.isLostAfterPurge(durable)).as("an intact file").isFalse();

    Files.delete(configuration());
    Installed.write(raft, durable, Bytes.EMPTY);
    assertThat(file.isLostAfterPurge(durable)).as("a restored node").isFalse();
  }

  @Test
  void damagedConfigurationDoesNotPreventRecovery() throws IOException {
    Files.write(configuration(), new byte[100]);

    assertThat(StoppedLog.nodes(raft)).isEmpty();
  }

  @Test
  void logConflictingWithSnapshotIsDropped() throws IOException {
    files.closed(0, 10, 10);
    files.open(2, 10, 10, 10);
    Installed.write(raft, new LogPosition(2, 3), NODES);

    check(2, 3);

    assertThat(logFiles()).isZero();
  }

  @Test
  void logMatchingSnapshotIsKept() throws IOException {
    files.closed(0, 10, 10);
    Written open = files.open(2, 10, 10, 10);
    Installed.write(raft, new LogPosition(1, 3), NODES);

    check(1, 3);

    assertThat(logFiles()).isEqualTo(2);
    assertThat(open.file()).exists();
    assertThat(configuration()).doesNotExist();
  }

  /** These entries were acknowledged, and the store has not flushed them yet. */
  @Test
  void entriesAfterSnapshotAreKept() throws IOException {
    Written open = files.open(51, 10, 10);
    Installed.write(raft, new LogPosition(1, 50), NODES);

    check(1, 50);

    assertThat(open.file()).exists();
  }

  /** As a crash may leave it: the files go from the last to the first. */
  @Test
  void aLogThatWasDroppedInPartIsDropped() throws IOException {
    files.closed(0, 10, 10);
    Installed.write(raft, new LogPosition(2, 1), NODES);

    check(2, 1);

    assertThat(logFiles()).isZero();
  }

  @Test
  void uninstalledSnapshotChangesNothing() throws IOException {
    Written open = files.open(0, 10, 10);
    Installed.write(raft, new LogPosition(1, 50), NODES);

    check(1, 1);

    assertThat(open.file()).exists();
    assertThatThrownBy(() -> check(1, 30)).isInstanceOf(DamagedLogException.class);
  }

  /** The store is a copy, and the log has no entries after it yet. */
  @Test
  void interruptedSecondInstallKeepsFirst() throws IOException {
    Installed.write(raft, new LogPosition(1, 50), NODES);
    check(1, 50);
    Installed.write(raft, new LogPosition(1, 60), NODES, new LogPosition(1, 50));
    check(1, 50);
    check(1, 60);
  }

  @Test
  void onlyLatestInstallMarkerCountsUntilStorePassesIt() throws IOException {
    files.saveConfiguration();
    Installed.write(raft, new LogPosition(1, 50), NODES);
    Installed.write(raft, new LogPosition(1, 60), NODES);
    assertThat(Installed.at(raft, new LogPosition(1, 50))).isEmpty();
    files.open(61, 10, 10);

    check(1, 61);

    assertThat(Installed.at(raft, new LogPosition(1, 60))).isEmpty();
  }

  @Test
  void entriesAfterSnapshotSurviveTheLogOfAnEarlierCopy() throws IOException {
    Written open = files.open(51, 10);
    Installed.write(raft, new LogPosition(1, 50), NODES);
    Written stale = files.open(0, 10, 10);
    check(1, 50);
    assertThat(open.file()).exists();
    assertThat(stale.file()).doesNotExist();
  }
}
