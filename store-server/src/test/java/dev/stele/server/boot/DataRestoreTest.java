// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.boot.DataRestore.Step;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.server.restore.SnapshotRestore.Restored;
import dev.stele.server.restore.Snapshots;
import dev.stele.server.testing.FreePorts;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotException.Problem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * After a restore there is a complete data directory or none, whatever the snapshot is and whenever
 * the restore is interrupted.
 */
@Tag("integration")
final class DataRestoreTest {
  private static final int DAMAGES = 100;

  @TempDir private Path folder;
  private Path snapshot;
  private StoreConfig config;

  /** An error that no clean-up code catches, as if the process had ended. */
  private static final class Killed extends Error {
    private static final long serialVersionUID = 1;
  }

  @BeforeEach
  void write() {
    snapshot =
        Snapshots.write(
            folder.resolve("backup.snapshot"),
            Snapshots.header(),
            IntStream.range(1_000, 3_000)
                .mapToObj(i -> Snapshots.fact("desired/" + i, "body " + i * 31)));
    config =
        StoreConfig.of(
            Map.of(
                "node.data-dir", data().toString(),
                "api.listen", "127.0.0.1:0",
                "raft.listen", "127.0.0.1:" + FreePorts.find(),
                "http.listen", "127.0.0.1:0",
                "raft.min-free-space", "0B",
                "storage.reserve", "0B"));
  }

  private Path data() {
    return folder.resolve("node").resolve("data");
  }

  private Restored restore(Path file, Consumer<Step> steps) throws IOException {
    try (SnapshotRestore backup = SnapshotRestore.open(file, OptionalLong.empty())) {
      return DataRestore.run(backup, config, bytes -> {}, steps);
    }
  }

  private List<String> beside() throws IOException {
    if (Files.notExists(data().getParent())) {
      return List.of();
    }
    try (Stream<Path> all = Files.list(data().getParent())) {
      return all.map(path -> path.getFileName().toString()).sorted().toList();
    }
  }

  @ParameterizedTest
  @EnumSource(Step.class)
  void crashLeavesCompleteOrRepeatableRestore(Step at) throws IOException {
    assertThatThrownBy(() ->
            restore(
                snapshot,
                step -> {
                  if (step == at) {
                    throw new Killed();
                  }
                }))
        .isInstanceOf(Killed.class);
    if (at == Step.NAMED) {
      DataDirectory.open(data(), "stele", "n0").close();
    } else {
      assertThatThrownBy(() -> DataDirectory.open(data(), "stele", "n0"))
          .hasMessageContaining("was interrupted");
      restore(snapshot, step -> {});
      DataDirectory.open(data(), "stele", "n0").close();
    }
    assertThat(beside()).containsExactly("data");
  }

  @Test
  void nodeStartsAndServesFromRestoredData() throws IOException, InterruptedException {
    EnumSet<Step> steps = EnumSet.noneOf(Step.class);
    Files.createDirectories(data());
    Restored restored = restore(snapshot, steps::add);
    assertThat(steps).isEqualTo(EnumSet.allOf(Step.class));
    for (int start = 0; start < 2; start++) {
      try (StoreServer server = StoreServer.start(config)) {
        assertThat(server.awaitReady(Duration.ofSeconds(30))).isTrue();
        assertThat(server.revision()).isEqualTo(restored.meta().revision());
      }
    }
  }

  @Test
  void restoreOfJoiningNodeWithoutPeersIsRejected() throws IOException {
    config =
        StoreConfig.of(
            Map.of(
                "node.data-dir", data().toString(),
                "node.id", "n3",
                "cluster.join", "true",
                "cluster.secret", "sixteen-characters",
                "cluster.nodes", "n3=127.0.0.1:9/127.0.0.1:10"));
    assertThatThrownBy(() -> restore(snapshot, step -> {}))
        .isInstanceOf(DataDirectoryException.class)
        .hasMessageContaining("cluster.nodes");
    assertThat(beside()).isEmpty();
  }

  @Test
  void nonEmptyDirectoryIsLeftUntouched() throws IOException {
    Files.createDirectories(data());
    Files.writeString(data().resolve("mine"), "1");
    assertThatThrownBy(() -> restore(snapshot, step -> {}))
        .isInstanceOf(DataDirectoryException.class)
        .hasMessageContaining("is not empty");
    assertThat(data().resolve("mine")).hasContent("1");
    assertThat(beside()).containsExactly("data");
  }

  @Test
  void concurrentRestoresCannotShareDirectory() throws IOException {
    restore(
        snapshot,
        step -> {
          if (step == Step.STORE) {
            assertThatThrownBy(() -> restore(snapshot, other -> {}))
                .isInstanceOf(DataDirectoryException.class)
                .hasMessageContaining("is in use by process");
          }
        });
    assertThat(beside()).containsExactly("data");
  }

  @Test
  void everyCorruptionIsDetectedAndLeavesNoData() throws IOException {
    byte[] sound = Files.readAllBytes(snapshot);
    Random random = new Random(42);
    for (int i = 0; i < DAMAGES; i++) {
      byte[] bytes = damaged(sound, random);
      Path file = Files.write(folder.resolve("damaged"), bytes);
      assertThatThrownBy(() -> restore(file, step -> {}))
          .as("damage %d", i)
          .isInstanceOf(SnapshotException.class)
          .hasMessageContaining("at byte");
      assertThat(beside()).isEmpty();
    }
  }

  private static byte[] damaged(byte[] sound, Random random) {
    byte[] bytes = sound.clone();
    int at = random.nextInt(bytes.length);
    switch (random.nextInt(3)) {
      case 0 -> bytes[at] ^= (byte) (1 << random.nextInt(8));
      case 1 -> bytes = Arrays.copyOf(bytes, at);
      default -> {
        // A damaged block of the disk.
        int end = Math.min(bytes.length, at + 512);
        Arrays.fill(bytes, at, end, (byte) ~bytes[at]);
      }
    }
    return bytes;
  }

  @Test
  void errorIdentifiesTypeOfNonSnapshotFile() throws IOException {
    byte[] sound = Files.readAllBytes(snapshot);
    byte[] newer = sound.clone();
    newer[11] = 99;
    assertProblem(new byte[0], Problem.EMPTY);
    assertProblem(
        "a letter to a friend".getBytes(java.nio.charset.StandardCharsets.UTF_8), Problem.FOREIGN);
    assertProblem(newer, Problem.NEWER);
    assertProblem(Arrays.copyOf(sound, sound.length - 1), Problem.TRUNCATED);
  }

  private void assertProblem(byte[] bytes, Problem problem) throws IOException {
    Path file = Files.write(folder.resolve("other"), bytes);
    assertThatThrownBy(() -> restore(file, step -> {}))
        .isInstanceOfSatisfying(
            SnapshotException.class, wrong -> assertThat(wrong.problem()).isEqualTo(problem));
    assertThat(beside()).isEmpty();
  }

  @Test
  void theDirectoryIsFilledInPlaceAndItsOwnerGetsTheFiles() throws IOException {
    Files.createDirectories(data().resolve("lost+found"));
    Files.setAttribute(data(), "unix:mode", 0750);
    if (Files.getAttribute(data(), "unix:uid").equals(0)) {
      Files.setAttribute(data(), "unix:uid", 65534);
    }
    Map<String, Object> before = Files.readAttributes(data(), "unix:ino,mode,uid");
    restore(snapshot, step -> assertThat(data().getParent().toFile().list()).hasSize(1));
    assertThat(Files.readAttributes(data(), "unix:ino,mode,uid")).isEqualTo(before);
    for (String name : List.of("lock", "node.json", "raft", "store", "store/owner")) {
      assertThat(Files.getAttribute(data().resolve(name), "unix:uid")).isEqualTo(before.get("uid"));
    }
    assertThat(data().resolve(DataDirectory.STAGING)).doesNotExist();
  }

  @Test
  void dataWithoutAMarkerAreNotMistakenForAnInterruptedRestore() throws IOException {
    restore(snapshot, step -> {});
    Files.delete(data().resolve("node.json"));
    Files.createDirectory(data().resolve(DataDirectory.STAGING));
    assertThatThrownBy(() -> restore(snapshot, step -> {})).hasMessageContaining("is not empty");
    assertThat(data().resolve("store/owner")).exists();
  }

  @ParameterizedTest
  @EnumSource(Step.class)
  void partsOnTheirOwnDisksAreFilledInPlace(Step crash) throws IOException {
    Files.createDirectories(data());
    for (DataParts part : DataParts.values()) {
      Files.createDirectories(part.in(folder).resolve("lost+found"));
      Files.createSymbolicLink(part.in(data()), part.in(folder));
    }

    crashLeavesCompleteOrRepeatableRestore(crash);

    for (DataParts part : DataParts.values()) {
      assertThat(part.in(data())).isSymbolicLink();
      assertThat(part.in(folder).toFile().list())
          .contains("owner", "lost+found")
          .doesNotContain(DataDirectory.STAGING);
    }
  }
}
