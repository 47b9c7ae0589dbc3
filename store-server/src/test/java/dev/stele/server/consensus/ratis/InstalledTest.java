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
import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks what a start does with the log when the store is a copy of another node's. */
final class InstalledTest {
  private static final String GROUP = RaftDirectory.groupId("test");
  private static final Bytes NODES = Bytes.wrap(LogFiles.configuration("n2"));

  @TempDir private Path raft;
  private LogFiles files;

  @BeforeEach
  void format() throws IOException {
    files = new LogFiles(raft.resolve(GROUP));
    files.saveConfiguration();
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

  /** Neither a leftover first segment nor a marker makes the first peers valid again. */
  @Test
  void firstPeersAreValidOnlyForAnEmptyOrARestoredState() throws IOException {
    ConfigurationFile file = new ConfigurationFile(raft, GROUP);
    LogPosition durable = new LogPosition(1, 50);
    files.closed(0, 10);
    files.open(51, 10);
    Installed.write(raft, durable, Bytes.EMPTY);
    assertThat(file.isLost(durable)).as("an intact file").isFalse();

    Files.delete(configuration());
    assertThat(file.isLost(durable)).isTrue();
    assertThat(file.isLost(LogPosition.NONE)).as("an empty state").isFalse();

    RaftDirectory.note(raft, GROUP);
    assertThat(file.isLost(durable)).as("a restored state").isFalse();
    assertThat(file.isLost(new LogPosition(2, 51))).as("after its first election").isTrue();
  }

  /** Earlier releases wrote such markers if the snapshot's source had lost its file. */
  @ParameterizedTest
  @ValueSource(ints = {0, 5})
  void snapshotWithoutItsConfigurationIsRefused(int bytes) throws IOException {
    Bytes lost = Bytes.wrap(Arrays.copyOf(NODES.unsafeArray(), bytes));
    LogPosition position = new LogPosition(1, 50);
    assertThatThrownBy(() -> new ConfigurationFile(raft, GROUP).requireKnown(lost, position))
        .hasMessageContaining("raft-meta.conf");

    Written old = files.open(0, 10, 10);
    Installed.write(raft, position, lost);
    assertThatThrownBy(() -> check(1, 50)).isInstanceOf(DamagedLogException.class);
    assertThat(old.file()).exists();

    Files.delete(old.file());
    files.open(51, 10);
    Files.delete(configuration());
    assertThatThrownBy(() -> check(1, 50)).isInstanceOf(DamagedLogException.class);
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
    assertThat(configuration()).hasBinaryContent(LogFiles.configuration("n1"));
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
