// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.ScriptedStore;
import dev.stele.client.ClusterStatus;
import dev.stele.client.Page;
import dev.stele.client.PageOptions;
import dev.stele.client.PageToken;
import dev.stele.client.ReadMode;
import dev.stele.client.error.CompactedException;
import dev.stele.snapshot.Recipients;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.SnapshotWriter;
import dev.stele.snapshot.WholeFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SnapshotCommandsTest {
  private static final byte[] BODY = {1};
  private static final String RECIPIENT =
      "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

  @TempDir Path directory;

  private final CliRun cli = new CliRun();
  private Path file;

  @BeforeEach
  void workInAFolder() {
    cli.in(directory);
    file = directory.resolve("a.snapshot");
  }

  @Test
  void aBackupThatCannotBeReportedIsKeptWithAWarning() {
    answerPage(Optional.empty(), "config/a");
    answerStatus();
    cli.store.backupReport = CompletableFuture.failedFuture(new TimeoutException("no response"));
    Result saved = cli.run("snapshot", "save", "a.snapshot");
    assertThat(saved.code()).isZero();
    assertThat(saved.err()).contains("stele_backup_age_seconds was not reset: no response");
    assertThat(cli.run("snapshot", "verify", "a.snapshot").code()).isZero();
  }

  @Test
  void savedSnapshotIsValid() {
    answerPage(Optional.of(PageToken.of(BODY, 7)), "config/a", "config/b");
    answerStatus();
    answerPage(Optional.empty(), "desired/a");
    assertThat(cli.run("snapshot", "save", "a.snapshot").out())
        .startsWith("saved 3 facts at revision 7");
    Result verified = cli.run("snapshot", "verify", "a.snapshot");
    assertThat(verified.code()).isZero();
    assertThat(verified.out())
        .contains("cluster c-1, epoch 1, revision 7", "3 facts", "all kinds")
        .endsWith("sound\n");
  }

  /** The store is cluster c-1, at epoch 1 and revision 7. */
  @ParameterizedTest
  @CsvSource({
    "c-2, 1, 7, config, of cluster c-2",
    "c-1, 2, 1, config, has epoch 2",
    "c-1, 1, 8, config, revision 8",
    "c-1, 1, 7, , has kinds",
    "c-1, 1, 7, desired, has kinds",
    "c-1, 1, 7, config, "
  })
  void saveReplacesNoBetterBackup(
      String cluster, long epoch, long revision, @Nullable String kind, @Nullable String refusal)
      throws IOException {
    List<String> kinds = Stream.ofNullable(kind).toList();
    SnapshotHeader header =
        new SnapshotHeader(cluster, epoch, revision, 0, 3, Instant.EPOCH, kinds, "test");
    for (Recipients keys : List.of(Recipients.NONE, Recipients.of(List.of(RECIPIENT)))) {
      WholeFile.write(
          file, keys.encrypting(header, out -> new SnapshotWriter(out, header).finish()));
      byte[] before = Files.readAllBytes(file);
      answerPage(Optional.empty(), "config/a");
      answerStatus();

      Result saved = cli.run("snapshot", "save", "a.snapshot", "--kind", "config");

      assertThat(saved.code()).as(saved.err()).isEqualTo(refusal == null ? 0 : 1);
      assertThat(directory.toFile().list()).containsExactly("a.snapshot");
      if (refusal != null) {
        assertThat(saved.err()).contains("ALREADY_EXISTS", refusal);
        assertThat(file).hasBinaryContent(before);
      }
    }
  }

  @Test
  void aBackupOfAnEarlierEpochIsKeptBesideItsReplacement() throws IOException {
    byte[] before = writeBackup(9);
    Path kept = directory.resolve("a.snapshot.epoch-0");
    assertThat(save().code()).isZero();
    assertThat(save().code()).isZero();
    assertThat(kept).hasBinaryContent(before);

    Files.write(file, before);
    assertThat(save().code()).isZero();

    byte[] other = writeBackup(8);
    assertThat(save().err()).contains("ALREADY_EXISTS", "a.snapshot.epoch-0 exists too");
    assertThat(file).hasBinaryContent(other);
    assertThat(kept).hasBinaryContent(before);
  }

  @ParameterizedTest
  @CsvSource({"export --out", "doctor --bundle", "auth token create a --out"})
  void noOtherOutputReplacesABackup(String command) throws IOException {
    byte[] etcd = HexFormat.of().parseHex("00".repeat(16) + "edda0ced02" + "00".repeat(99));
    byte[] gzip = HexFormat.of().parseHex("1f8b08" + "00".repeat(99));
    for (byte[] backup : List.of(writeBackup(9), etcd, gzip)) {
      Files.write(file, backup);
      Result result = cli.run((command + " a.snapshot").split(" ", -1));
      assertThat(result.code()).isEqualTo(2);
      assertThat(result.err()).contains("looks like a backup");
      assertThat(file).hasBinaryContent(backup);
    }
  }

  private byte[] writeBackup(long revision) throws IOException {
    SnapshotHeader header =
        new SnapshotHeader("c-1", 0, revision, 0, 3, Instant.EPOCH, List.of(), "test");
    WholeFile.write(file, out -> new SnapshotWriter(out, header).finish());
    return Files.readAllBytes(file);
  }

  private Result save() {
    answerPage(Optional.empty(), "config/a");
    answerStatus();
    return cli.run("snapshot", "save", "a.snapshot");
  }

  @Test
  void anEncryptedFileWithoutALabelIsKeptBesideItsReplacement() throws IOException {
    WholeFile.write(file, Recipients.of(List.of(RECIPIENT)).encrypting(out -> 0));
    byte[] before = Files.readAllBytes(file);
    for (int night = 0; night < 2; night++) {
      answerPage(Optional.empty(), "config/a");
      answerStatus();
      assertThat(cli.run("snapshot", "save", "a.snapshot", "--recipient", RECIPIENT).code())
          .isZero();
      assertThat(directory.resolve("a.snapshot.previous")).hasBinaryContent(before);
    }
  }

  @Test
  void saveDoesNotReplaceABackupOfEtcd() throws IOException {
    Files.write(file, HexFormat.of().parseHex("00".repeat(16) + "edda0ced02000000"));
    answerPage(Optional.empty(), "config/a");
    answerStatus();
    assertThat(cli.run("snapshot", "save", "a.snapshot").err()).contains("in etcd's format");
  }

  @Test
  void localOptionSavesWithLocalReads() {
    answerPage(Optional.empty(), "config/a");
    answerStatus();
    assertThat(cli.run("snapshot", "save", "a.snapshot", "--local").code()).isZero();
    assertThat(cli.store.argumentsOf("page"))
        .contains(PageOptions.defaults().mode(ReadMode.local()));
  }

  @Test
  void permissionsAreSavedInKeyOrderInFormatTwo() throws IOException {
    answerPage(Optional.of(PageToken.of(BODY, 7)), "config/a");
    cli.store.answer(new ClusterStatus(1, 3, List.of(), true, ScriptedStore.info(), List.of()));
    answerPage(Optional.empty(), "zone/a", "zone/b");
    answerPage(Optional.of(PageToken.of(BODY, 7)), "stele-auth/grant/a");
    answerPage(Optional.empty(), "stele-auth/mode");
    assertThat(cli.run("snapshot", "save", "a.snapshot").out()).startsWith("saved 5 facts");
    List<String> keys = new ArrayList<>();
    try (SnapshotReader reader = SnapshotReader.open(file)) {
      assertThat(reader.header().format()).isEqualTo(2);
      for (var fact = reader.next(); fact.isPresent(); fact = reader.next()) {
        keys.add(fact.get().key());
      }
    }
    assertThat(keys)
        .containsExactly("config/a", "stele-auth/grant/a", "stele-auth/mode", "zone/a", "zone/b");
  }

  @Test
  void permissionsThatSortLastAreSaved() {
    answerPage(Optional.empty(), "config/a");
    cli.store.answer(new ClusterStatus(1, 3, List.of(), true, ScriptedStore.info(), List.of()));
    answerPage(Optional.empty(), "stele-auth/mode");
    assertThat(cli.run("snapshot", "save", "a.snapshot").out()).startsWith("saved 2 facts");
  }

  /** They are for programs, of any release. */
  @Test
  void aFileOfSomeKindsIsOfFormatOne() throws IOException {
    answerPage(Optional.empty(), "config/a");
    cli.store.answer(new ClusterStatus(1, 3, List.of(), true, ScriptedStore.info(), List.of()));
    cli.run("snapshot", "save", "a.snapshot", "--kind", "config");
    try (SnapshotReader reader = SnapshotReader.open(file)) {
      assertThat(reader.header().format()).isOne();
    }
  }

  @Test
  void restoreReportsRestoredPermissions() throws IOException {
    SnapshotHeader header =
        new SnapshotHeader(
            "c-1", 0, 7, 0, 3, Instant.EPOCH, List.of(), "test", 2, false, Optional.empty());
    byte[] enforce = "enforce".getBytes(StandardCharsets.UTF_8);
    try (OutputStream out = Files.newOutputStream(file);
        SnapshotWriter writer = new SnapshotWriter(out, header)) {
      writer.write(
          new SnapshotFact("stele-auth/mode", enforce, 3, 3, 1, Optional.empty(), "n0", 0));
      assertThat(writer.finish().facts()).isOne();
    }
    assertThat(cli.run("snapshot", "restore", "a.snapshot", "--data", "data").out())
        .contains(
            """
            permissions: 1, mode enforce; callers can authenticate only at a node that runs with TLS
            Permissions that were revoked after the snapshot are back: revoke them again before clients connect.
            """);
  }

  @Test
  void corruptionIsReportedWithItsLocation() throws IOException {
    answerPage(Optional.empty(), "config/a");
    answerStatus();
    cli.run("snapshot", "save", "a.snapshot");
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 1;
    Files.write(file, bytes);
    Result verified = cli.run("snapshot", "verify", "a.snapshot", "-o", "json");
    assertThat(verified.code()).isEqualTo(1);
    assertThat(verified.out()).contains("\"sound\":false", "\"problem\":\"DAMAGED\",\"offset\":");
  }

  @Test
  void saveRetriesAfterCompaction() {
    answerPage(Optional.of(PageToken.of(BODY, 7)), "config/a");
    answerStatus();
    cli.store.fail(new CompactedException("compacted", null, 8));
    answerPage(Optional.empty(), "config/a", "config/b");
    answerStatus();
    assertThat(cli.run("snapshot", "save", "a.snapshot").out()).startsWith("saved 2 facts");
  }

  @Test
  void tooShortHistoryIsReportedAndTheOldFileIsKept() throws IOException {
    Files.write(file, BODY);
    for (int i = 0; i < 3; i++) {
      cli.store.fail(new CompactedException("compacted", null, 8));
    }
    Result result = cli.run("snapshot", "save", "a.snapshot");
    assertThat(result.code()).isEqualTo(5);
    assertThat(result.err()).contains("COMPACTED");
    assertThat(file).hasBinaryContent(BODY);
    assertThat(directory).isDirectoryNotContaining("glob:**.part");
  }

  @Test
  void invalidPathFailsBeforeAnyRequest() {
    Result result = cli.run("snapshot", "save", "nowhere/a.snapshot");
    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).contains("nowhere");
    assertThat(cli.store.opened).isEmpty();
    assertThat(cli.run("snapshot", "verify", "nowhere").code()).isEqualTo(2);
  }

  private void answerStatus() {
    cli.store.answer(new ClusterStatus(1, 2, List.of(), false, ScriptedStore.info(), List.of()));
  }

  private void answerPage(Optional<PageToken> next, String... keys) {
    cli.store.answer(
        new Page<>(
            7,
            List.of(keys).stream().map(key -> ScriptedStore.fact(key, BODY)).toList(),
            next,
            ScriptedStore.info()));
  }

  @Test
  void restoreShowsTheAddressesThatTheNewClusterWillUse() throws IOException {
    SnapshotHeader header =
        new SnapshotHeader(
            "c-1", 0, 7, 0, 3, Instant.EPOCH, List.of(), "test", 2, false, Optional.empty());
    try (OutputStream out = Files.newOutputStream(file);
        SnapshotWriter writer = new SnapshotWriter(out, header)) {
      assertThat(writer.finish().facts()).isZero();
    }
    cli.stdin(
        """
        node: { id: n0 }
        cluster:
          nodes:
            - { id: n1, api: "127.0.0.1:7410", raft: "127.0.0.1:7411" }
            - { id: n0, api: "127.0.0.1:7400", raft: "127.0.0.1:7401" }
        """);

    Result restored = cli.run("snapshot", "restore", "a.snapshot", "--data=data", "--config=-");

    assertThat(restored.out())
        .as(restored.err())
        .contains("n0 127.0.0.1:7400 127.0.0.1:7401, n1 127.0.0.1:7410 127.0.0.1:7411");
  }
}
