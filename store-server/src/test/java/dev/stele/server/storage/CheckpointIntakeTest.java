// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.Writer.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.crash.StateDigest;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.Receiver.Missing;
import dev.stele.server.port.Receiver.RefusedException;
import dev.stele.server.port.Receiver.Staging;
import dev.stele.server.storage.codec.MetaCodec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A store receives a copy of another node's state and switches to it. */
final class CheckpointIntakeTest {
  private static final long OWN = 20;
  private static final long AHEAD = 60;

  @TempDir private Path directory;
  private Copying.Image ahead;
  private StateDigest aheadDigest;
  private RocksStateStore store;

  @BeforeEach
  void openStores() throws IOException {
    try (RocksStateStore source = Copying.open(directory.resolve("source"))) {
      Copying.follow(source, AHEAD);
      ahead = Copying.Image.of(source);
      aheadDigest = StateDigest.of(source);
    }
    store = Copying.open(directory.resolve("store"));
    Copying.follow(store, OWN);
    store.flush();
  }

  @AfterEach
  void closeStore() {
    store.close();
  }

  private void reopen() {
    store.close();
    store = Copying.open(directory.resolve("store"));
  }

  @Test
  void completeSnapshotReplacesStateOnOpen() throws Exception {
    Copying.copy(ahead, store.intake());
    assertThat(store.applied().index()).isEqualTo(OWN);
    Copying.follow(store, OWN + 1);

    reopen();
    assertThat(StateDigest.of(store)).isEqualTo(aheadDigest);
    assertThat(store.applied()).isEqualTo(ahead.manifest().applied());
    assertThat(store.durable()).isEqualTo(ahead.manifest().applied());
    assertThat(names()).containsExactly("db-2", "live");

    Copying.follow(store, AHEAD + 5);
    store.flush();
    reopen();
    assertThat(store.applied().index()).isEqualTo(AHEAD + 5);
  }

  @Test
  void anEmptyStoreTakesTheStateOfAnyCluster() throws Exception {
    Path fresh = directory.resolve("fresh");
    try (RocksStateStore empty = Copying.open(fresh)) {
      Copying.copy(ahead, empty.intake());
    }
    try (RocksStateStore joined = Copying.open(fresh)) {
      assertThat(StateDigest.of(joined)).isEqualTo(aheadDigest);
    }
  }

  @Test
  void downloadResumesAfterRestart() throws Exception {
    long half = ahead.manifest().bytes() / 2;
    try (Staging staging = store.intake().begin(ahead.manifest())) {
      Copying.copy(ahead, staging, half);
      assertThatIllegalStateException().isThrownBy(staging::complete);
    }
    reopen();
    assertThat(store.applied().index()).isEqualTo(OWN);
    try (Staging staging = store.intake().begin(ahead.manifest())) {
      assertThat(missingBytes(staging)).isEqualTo(ahead.manifest().bytes() - half);
      Copying.copy(ahead, staging, Long.MAX_VALUE);
      staging.complete();
    }
    reopen();
    assertThat(StateDigest.of(store)).isEqualTo(aheadDigest);
  }

  /** Counts the missing bytes without adding any. */
  private long missingBytes(Staging staging) {
    Missing gap = staging.missing().orElseThrow();
    return gap.bytes()
        + ahead.manifest().files().stream()
            .filter(file -> file.name().compareTo(gap.name()) > 0)
            .mapToLong(Manifest.File::bytes)
            .sum();
  }

  @Test
  void abandonedDownloadLeavesNoFiles() throws Exception {
    assertThat(RocksStateStore.hasCopy(directory.resolve("store"))).isFalse();
    try (Staging staging = store.intake().begin(ahead.manifest())) {
      Copying.copy(ahead, staging, ahead.manifest().bytes() / 2);
    }
    reopen();
    assertThat(RocksStateStore.hasCopy(directory.resolve("store"))).isTrue();
    store.intake().drop();
    assertThat(RocksStateStore.hasCopy(directory.resolve("store"))).isFalse();
    assertThat(names()).containsExactly("db-1", "live");
  }

  @Test
  void differentCheckpointRestartsDownload() throws Exception {
    Copying.copy(ahead, store.intake());
    Copying.Image later = later();
    try (Staging staging = store.intake().begin(later.manifest())) {
      assertThat(staging.missing().orElseThrow().offset()).isZero();
      // The first copy is gone, and an incomplete one is not used.
      reopen();
      assertThat(store.applied().index()).isEqualTo(OWN);
    }
    Copying.copy(later, store.intake());
    reopen();
    assertThat(store.applied().index()).isEqualTo(AHEAD + 10);
  }

  @Test
  void filesThatBothCheckpointsHaveAreNotFetchedAgain() throws Exception {
    Copying.copy(ahead, store.intake());
    Copying.Image later = later();
    long fetched = 0;
    try (Staging staging = store.intake().begin(later.manifest())) {
      while (staging.missing().isPresent()) {
        Missing gap = staging.missing().get();
        assertThat(ahead.manifest().files()).noneMatch(file -> isSame(file, later, gap));
        fetched += gap.bytes();
        staging.add(gap, later.read(gap.name(), 0, (int) gap.bytes()));
      }
      staging.complete();
    }
    assertThat(fetched).isBetween(1L, later.manifest().bytes() - 1);
    reopen();
    assertThat(store.applied().index()).isEqualTo(AHEAD + 10);
    assertThat(StateDigest.of(store).content()).isEqualTo(store.meta().contentHash());
  }

  private static boolean isSame(Manifest.File file, Copying.Image later, Missing gap) {
    return file.name().equals(gap.name()) && later.manifest().files().contains(file);
  }

  private Copying.Image later() throws IOException {
    try (RocksStateStore source = Copying.open(directory.resolve("source"))) {
      Copying.follow(source, AHEAD + 10);
      return Copying.Image.of(source);
    }
  }

  @Test
  @DisabledOnOs(
      value = OS.WINDOWS,
      disabledReason = "Windows moves no directory that has open files")
  void aDownloadKeepsTheDatabaseOfAVolumeThatIsMountedLate() throws Exception {
    Path volume = directory.resolve("volume");
    try (RocksStateStore earlier = Copying.open(volume)) {
      Copying.copy(ahead, earlier.intake());
    }
    // It now uses db-2, which is also the name for the running store's download.
    Copying.open(volume).close();
    Files.move(directory.resolve("store"), directory.resolve("covered"));
    Files.move(volume, directory.resolve("store"));

    assertThatThrownBy(() -> store.intake().begin(ahead.manifest()))
        .isInstanceOf(IOException.class);

    reopen();
    assertThat(StateDigest.of(store)).isEqualTo(aheadDigest);
  }

  @Test
  void nodeThatCaughtUpByItselfKeepsItsState() throws Exception {
    Copying.copy(ahead, store.intake());
    Copying.follow(store, AHEAD);
    assertThatThrownBy(() -> Copying.copy(ahead, store.intake()))
        .isInstanceOf(RefusedException.class)
        .hasMessage("the snapshot is at index 60, but this node has already applied index 60");
    Copying.follow(store, AHEAD + 1);
    store.flush();
    reopen();
    assertThat(store.applied().index()).isEqualTo(AHEAD + 1);
    assertThat(names()).containsExactly("db-1", "live");
  }

  @Test
  void incompatibleCheckpointIsRejectedImmediately() {
    Manifest good = ahead.manifest();
    assertRefused(
        with(good, MetaCodec.FORMAT_MAX + 1, "first", 0, good.applied()),
        "the snapshot has format 13, but this version supports formats 4 to 12");
    assertRefused(
        with(good, MetaCodec.FORMAT, "other", 0, good.applied()),
        "the snapshot is from cluster other, epoch 0, but this node belongs to first, epoch 0");
    assertRefused(
        with(good, MetaCodec.FORMAT, "first", 1, good.applied()),
        "the snapshot is from cluster first, epoch 1, but this node belongs to first, epoch 0");
    assertRefused(
        with(good, MetaCodec.FORMAT, "first", 0, new LogPosition(3, OWN)),
        "the snapshot is at index 20, but this node has already applied index 20");
    assertRefused(
        with(good, MetaCodec.FORMAT, "first", 0, new LogPosition(2, AHEAD)),
        "the snapshot is from term 2, but this node has already applied term 3");
  }

  private void assertRefused(Manifest manifest, String message) {
    assertThatThrownBy(() -> store.intake().begin(manifest))
        .isInstanceOf(RefusedException.class)
        .hasMessage(message);
    assertThat(names()).containsExactly("db-1", "live");
  }

  private static Manifest with(
      Manifest of, int format, String cluster, long epoch, LogPosition applied) {
    return new Manifest(of.id(), format, cluster, epoch, applied, of.revision(), of.files());
  }

  @Test
  void manifestThatContradictsItsFilesIsRejected() {
    Manifest good = ahead.manifest();
    Manifest moved = with(good, MetaCodec.FORMAT, "first", 0, new LogPosition(3, AHEAD + 1));
    assertThatThrownBy(() -> Copying.copy(new Copying.Image(moved, ahead.files()), store.intake()))
        .isInstanceOf(RefusedException.class)
        .hasMessage("the snapshot's contents do not match its manifest");
    reopen();
    assertThat(store.applied().index()).isEqualTo(OWN);
  }

  @Test
  void aManifestThatLacksAFileIsRefused() {
    for (Manifest.File lost : ahead.manifest().files()) {
      if (!lost.name().matches("CURRENT|MANIFEST.*|.*[.]sst")) {
        // RocksDB does not need this file.
        continue;
      }
      Map<String, byte[]> files = new TreeMap<>(ahead.files());
      files.remove(lost.name());
      assertThatThrownBy(() -> Copying.copy(imageOf(files), store.intake()))
          .as(lost.name())
          .isInstanceOf(RefusedException.class)
          .hasMessageContaining("the snapshot's files are not a complete database");
    }
    reopen();
    assertThat(store.applied().index()).isEqualTo(OWN);
  }

  /** The hash is correct in this case, because the file was damaged before it was read. */
  @Test
  void checkpointCorruptedAtSourceIsRejected() {
    for (Manifest.File table : ahead.manifest().files()) {
      if (!table.name().endsWith(".sst")) {
        continue;
      }
      Map<String, byte[]> files = new TreeMap<>(ahead.files());
      byte[] damaged = files.get(table.name()).clone();
      damaged[10] ^= 1;
      files.put(table.name(), damaged);
      assertThatThrownBy(() -> Copying.copy(imageOf(files), store.intake()))
          .as(table.name())
          .isInstanceOf(RefusedException.class);
    }
  }

  private Copying.Image imageOf(Map<String, byte[]> files) throws IOException {
    Manifest of = ahead.manifest();
    Path scratch = Files.createTempFile(directory, "scratch", "");
    Map<String, String> hashes = new TreeMap<>();
    for (Map.Entry<String, byte[]> file : files.entrySet()) {
      Files.write(scratch, file.getValue());
      hashes.put(file.getKey(), FileHash.quick().sha256(scratch));
    }
    List<Manifest.File> listed =
        hashes.entrySet().stream()
            .map(file ->
                new Manifest.File(file.getKey(), files.get(file.getKey()).length, file.getValue()))
            .toList();
    Manifest manifest =
        new Manifest(
            of.id(),
            of.storeFormat(),
            of.clusterId(),
            of.epoch(),
            of.applied(),
            of.revision(),
            listed);
    return new Copying.Image(manifest, files);
  }

  @Test
  void stagingAcceptsOnlyMissingByteRange() throws Exception {
    try (Staging staging = store.intake().begin(ahead.manifest())) {
      Missing gap = staging.missing().orElseThrow();
      for (Missing other :
          List.of(
              new Missing("../live", 0, gap.bytes()),
              new Missing(gap.name(), 1, gap.bytes() - 1),
              new Missing(gap.name(), 0, gap.bytes() + 1))) {
        assertThatIllegalArgumentException()
            .isThrownBy(() -> staging.add(other, new byte[1]))
            .withMessageStartingWith("at: ");
      }
      assertThatIllegalArgumentException()
          .isThrownBy(() -> staging.add(gap, new byte[(int) gap.bytes() + 1]))
          .withMessageStartingWith("bytes: ");
      assertThat(staging.missing()).contains(gap);
    }
  }

  @Test
  void snapshotCorruptedBeforeRestartIsDropped() throws Exception {
    Copying.copy(ahead, store.intake());
    store.close();
    for (String name : ahead.files().keySet()) {
      if (name.endsWith(".sst")) {
        Files.write(directory.resolve("store/db-2").resolve(name), new byte[3]);
      }
    }
    reopen();
    assertThat(store.applied().index()).isEqualTo(OWN);
    assertThat(names()).containsExactly("db-1", "live");
  }

  @Test
  void aStoreThatLostItsPointerOrItsDatabaseIsRefused() throws Exception {
    Copying.copy(ahead, store.intake());
    reopen();
    store.close();
    Path pointer = directory.resolve("store/live");
    Files.delete(pointer);
    assertThatThrownBy(() -> Copying.open(directory.resolve("store")))
        .hasMessageContaining("it contains databases, but no record of which one is current");
    Files.writeString(pointer, "../source/db-1\n");
    assertThatThrownBy(() -> Copying.open(directory.resolve("store")))
        .hasMessageContaining("live is damaged: it names no database");
    Files.writeString(pointer, "db-1\n");
    assertThatThrownBy(() -> Copying.open(directory.resolve("store")))
        .hasMessageContaining("db-1: the database is missing");
    Files.writeString(pointer, "db-2\n");
    reopen();
    assertThat(StateDigest.of(store)).isEqualTo(aheadDigest);
  }

  @Test
  void openStoreIsProtectedFromCleanupByOthers() throws Exception {
    Copying.copy(ahead, store.intake());
    try (var checkpoint = store.checkpoints().take()) {
      assertThatThrownBy(() -> Copying.open(directory.resolve("store")))
          .hasMessageContaining("lock");
      assertThat(names()).containsExactly("copies", "db-1", "db-2", "incoming", "live", "next");
      assertThat(checkpoint.read("CURRENT", 0, 1)).hasSize(1);
    }
  }

  @Test
  void storeAcceptsWritesAfterSnapshotInstall() throws Exception {
    Copying.copy(ahead, store.intake());
    reopen();
    new Writer(store).apply(put("desired/new", "1"));
    store.flush();
    reopen();
    assertThat(store.applied().index()).isEqualTo(AHEAD + 1);
    assertThat(StateStoreContract.body(store.latest(), "desired/new")).contains("1");
  }

  private List<String> names() {
    try (Stream<Path> found = Files.list(directory.resolve("store"))) {
      return found.map(path -> path.getFileName().toString()).sorted().toList();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
