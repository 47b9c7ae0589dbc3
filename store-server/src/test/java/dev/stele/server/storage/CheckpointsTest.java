// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.Writer.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.crash.StateDigest;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.Receiver.RefusedException;
import dev.stele.server.storage.codec.MetaCodec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;

/** Copies of a store that is still in use. */
final class CheckpointsTest {
  @TempDir private Path directory;
  private RocksStateStore store;
  private Checkpoints checkpoints;

  @BeforeEach
  void openStore() {
    store = Copying.open(directory.resolve("store"));
    checkpoints = store.checkpoints();
  }

  @AfterEach
  void closeStore() {
    store.close();
  }

  @Test
  void manifestDescribesCheckpointNotLiveStore() throws IOException {
    Copying.follow(store, 50);
    long revision = store.meta().revision();
    try (Checkpoint checkpoint = checkpoints.take()) {
      Copying.follow(store, 90);
      Manifest manifest = checkpoint.manifest();
      assertThat(manifest.applied().index()).isEqualTo(50);
      assertThat(manifest.revision()).isEqualTo(revision);
      assertThat(manifest.clusterId()).isEqualTo("first");
      assertThat(manifest.epoch()).isZero();
      assertThat(manifest.storeFormat()).isEqualTo(MetaCodec.FORMAT);
      assertThat(manifest.files())
          .extracting(Manifest.File::name)
          .isSorted()
          .contains("CURRENT")
          .doesNotContain("LOG", "LOCK");
    }
  }

  @Tag("integration")
  @Test
  void checkpointIsConsistentDuringCommitsAndReclaim() throws Exception {
    Copying.follow(store, 0);
    Map<LogPosition, Long> hashes = new ConcurrentHashMap<>();
    // The first copy may be faster than the first write.
    hashes.put(store.applied(), store.meta().stateHash());
    AtomicBoolean enough = new AtomicBoolean();
    AtomicReference<Throwable> failure = new AtomicReference<>();
    Thread writing = thread(() -> write(hashes, enough), failure);
    Thread pruner = thread(() -> reclaim(enough), failure);
    List<Copying.Image> images = new ArrayList<>();
    try {
      while (images.size() < 8) {
        Copying.Image image = Copying.Image.of(store);
        images.add(image);
        await()
            .pollDelay(Duration.ZERO)
            .until(() ->
                failure.get() != null
                    || store.applied().index() > image.manifest().applied().index());
      }
    } finally {
      enough.set(true);
      writing.join();
      pruner.join();
    }
    assertThat(failure).hasNullValue();
    assertThat(images).extracting(image -> image.manifest().applied()).doesNotHaveDuplicates();
    for (Copying.Image image : images) {
      assertThat(stateHashOf(image)).isEqualTo(hashes.get(image.manifest().applied()));
    }
  }

  private void write(Map<LogPosition, Long> hashes, AtomicBoolean enough) {
    while (!enough.get()) {
      Copying.follow(store, store.applied().index() + 1);
      hashes.put(store.applied(), store.meta().stateHash());
      if (store.applied().index() % 20 == 0) {
        LogPosition compacted = new Writer(store).apply(new Compact(store.meta().revision() - 5));
        hashes.put(compacted, store.meta().stateHash());
      }
    }
  }

  private void reclaim(AtomicBoolean enough) {
    while (!enough.get()) {
      boolean unused = store.reclaim(store.meta().floor(), 3);
    }
  }

  private static Thread thread(Runnable duty, AtomicReference<Throwable> failure) {
    Thread thread = new Thread(duty);
    thread.setUncaughtExceptionHandler((where, cause) -> failure.set(cause));
    thread.start();
    return thread;
  }

  /** Opens the copy in a store of its own and calculates the state's hash from all rows. */
  private long stateHashOf(Copying.Image image) throws Exception {
    Path target = directory.resolve(image.manifest().id());
    try (RocksStateStore empty = Copying.open(target)) {
      Copying.copy(image, empty.intake());
    }
    try (RocksStateStore copy = Copying.open(target)) {
      assertThat(copy.applied()).isEqualTo(image.manifest().applied());
      return StateDigest.of(copy).meta();
    }
  }

  @Test
  void checkpointKeepsItsFilesUntilClosed() throws IOException {
    Copying.follow(store, 50);
    Checkpoint checkpoint = checkpoints.take();
    Manifest.File table = largestTable(checkpoint);
    byte[] before = checkpoint.read(table.name(), 0, (int) table.bytes());
    store.close();
    assertThat(checkpoint.read(table.name(), 0, (int) table.bytes())).isEqualTo(before);
    assertThat(copies()).hasSize(1);

    checkpoint.close();
    checkpoint.close();
    assertThat(copies()).isEmpty();
    assertThatThrownBy(() -> checkpoint.read(table.name(), 0, 1))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("closed");
  }

  @Test
  void corruptedFileIsNotServedAsValid() throws Exception {
    Copying.follow(store, 50);
    Manifest.File table;
    try (Checkpoint checkpoint = checkpoints.take()) {
      table = largestTable(checkpoint);
    }
    Path file = directory.resolve("store/db-1").resolve(table.name());
    byte[] bytes = Files.readAllBytes(file);
    bytes[20] ^= 1;
    Files.write(file, bytes);
    Copying.Image image = Copying.Image.of(store);
    assertThat(image.manifest().files()).contains(table);
    assertThatThrownBy(() -> stateHashOf(image)).isInstanceOf(RefusedException.class);
  }

  @Test
  @DisabledIfEnvironmentVariable(
      named = "WINECONFIGDIR",
      matches = ".+",
      disabledReason = "Wine deletes a file only when none of its links is open")
  void crashLeftoversAreRemovedAtNextStart() throws IOException {
    Copying.follow(store, 50);
    Checkpoint left = checkpoints.take();
    assertThat(copies()).hasSize(1);
    store.close();
    openStore();
    assertThat(directory.resolve("store/copies")).doesNotExist();
    // A reader that still has the checkpoint gets an error.
    assertThatThrownBy(() -> left.read("CURRENT", 0, 1)).isInstanceOf(IOException.class);
    left.close();
    checkpoints.take().close();
  }

  @Test
  void limitsOpenCheckpoints() throws IOException {
    Copying.follow(store, 5);
    List<Checkpoint> open = new ArrayList<>();
    for (int i = 0; i < CheckpointWriter.MAX_OPEN; i++) {
      open.add(checkpoints.take());
    }
    assertThatThrownBy(checkpoints::take)
        .isInstanceOf(IOException.class)
        .hasMessage("the maximum of 3 checkpoints is already open");
    open.remove(0).close();
    open.add(checkpoints.take());
    open.forEach(Checkpoint::close);
  }

  @Test
  void onlyFilesInManifestAreReadable() throws IOException {
    Copying.follow(store, 5);
    try (Checkpoint checkpoint = checkpoints.take()) {
      long size = largestTable(checkpoint).bytes();
      String name = largestTable(checkpoint).name();
      for (String other : new String[] {"", "LOCK", "../live", "/etc/passwd", name + "/"}) {
        assertThatIllegalArgumentException()
            .isThrownBy(() -> checkpoint.read(other, 0, 1))
            .withMessageStartingWith("name: ");
      }
      for (long offset : new long[] {-1, size + 1, Long.MIN_VALUE, Long.MAX_VALUE}) {
        assertThatIllegalArgumentException()
            .isThrownBy(() -> checkpoint.read(name, offset, 1))
            .withMessageStartingWith("offset: ");
      }
      for (int length : new int[] {-1, CheckpointWriter.MAX_READ_BYTES + 1}) {
        assertThatIllegalArgumentException()
            .isThrownBy(() -> checkpoint.read(name, 0, length))
            .withMessageStartingWith("length: ");
      }
      assertThat(checkpoint.read(name, size, 10)).isEmpty();
      assertThat(checkpoint.read(name, size - 3, 10)).hasSize(3);
      assertThat(checkpoint.read(name, 0, CheckpointWriter.MAX_READ_BYTES)).hasSize((int) size);
    }
  }

  @Test
  @DisabledIfEnvironmentVariable(
      named = "WINECONFIGDIR",
      matches = ".+",
      disabledReason = "Wine deletes a file only when none of its links is open")
  void noCheckpointBeforeClusterIsFormed() throws IOException {
    assertThatThrownBy(checkpoints::take).isInstanceOf(IOException.class);
    new Writer(store).apply(put("desired/web", "1"));
    for (int i = 0; i <= CheckpointWriter.MAX_OPEN; i++) {
      assertThatThrownBy(checkpoints::take).hasMessage("the cluster has not been formed yet");
    }
    assertThat(copies()).isEmpty();
  }

  private static Manifest.File largestTable(Checkpoint checkpoint) {
    return checkpoint.manifest().files().stream()
        .filter(file -> file.name().endsWith(".sst"))
        .max((a, b) -> Long.compare(a.bytes(), b.bytes()))
        .orElseThrow();
  }

  private List<Path> copies() throws IOException {
    try (Stream<Path> found = Files.list(directory.resolve("store/copies"))) {
      return found.toList();
    }
  }
}
