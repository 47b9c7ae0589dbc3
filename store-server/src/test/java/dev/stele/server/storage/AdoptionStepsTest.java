// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.crash.StateDigest;
import dev.stele.server.port.Receiver.Staging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A node ends between any two steps by which a copy replaces its state. After a restart it has
 * either the old state or the copy, complete, and in the end the copy.
 */
final class AdoptionStepsTest {
  private static final long OWN = 20;
  private static final long AHEAD = 60;

  @TempDir private Path directory;
  private Copying.Image ahead;
  private StateDigest aheadDigest;
  private StateDigest ownDigest;

  /** A store that has received all bytes of a copy. */
  private Path prepared;

  @BeforeEach
  void prepare() throws Exception {
    try (RocksStateStore source = Copying.open(directory.resolve("source"))) {
      Copying.follow(source, AHEAD);
      ahead = Copying.Image.of(source);
      aheadDigest = StateDigest.of(source);
    }
    prepared = directory.resolve("prepared");
    try (RocksStateStore store = Copying.open(prepared)) {
      Copying.follow(store, OWN);
      store.flush();
      ownDigest = StateDigest.of(store);
      try (Staging staging = store.intake().begin(ahead.manifest())) {
        Copying.copy(ahead, staging, Long.MAX_VALUE);
      }
    }
  }

  @Test
  void survivesCrashAtAnyStepOfCompletingDownload() throws Exception {
    List<StateDigest> found = new ArrayList<>();
    for (int steps = 0, last = Integer.MAX_VALUE; steps <= last; steps++) {
      Path store = copyOf(prepared, "whole-" + steps);
      EndingDisk disk = new EndingDisk(steps);
      try (RocksStateStore ending = Copying.open(store, disk)) {
        disk.begin();
        Copying.copy(ahead, ending.intake());
        last = steps;
      } catch (EndingDisk.Ended expected) {
        assertThat(disk.ended()).isTrue();
      }
      found.add(digestOf(store));
    }
    assertOldThenNew(found);
  }

  @Test
  void survivesCrashAtAnyStepOfInstallingSnapshot() throws Exception {
    try (RocksStateStore store = Copying.open(prepared)) {
      Copying.copy(ahead, store.intake());
    }
    int last = Integer.MAX_VALUE;
    for (int steps = 0; steps <= last; steps++) {
      Path store = copyOf(prepared, "opened-" + steps);
      EndingDisk disk = new EndingDisk(steps);
      disk.begin();
      try (RocksStateStore ending = Copying.open(store, disk)) {
        assertThat(StateDigest.of(ending)).isEqualTo(aheadDigest);
        last = steps;
      } catch (EndingDisk.Ended expected) {
        assertThat(disk.ended()).isTrue();
      }
      assertThat(digestOf(store)).as("after %d steps", steps).isEqualTo(aheadDigest);
      assertThat(names(store)).as("after %d steps", steps).containsExactly("db-2", "live");
    }
    assertThat(last).isGreaterThan(4);
  }

  @Test
  void survivesCrashAtAnyStepOfFirstStart() throws Exception {
    int last = Integer.MAX_VALUE;
    for (int steps = 0; steps <= last; steps++) {
      Path store = directory.resolve("first-" + steps);
      EndingDisk disk = new EndingDisk(steps);
      disk.begin();
      try (RocksStateStore ending = Copying.open(store, disk)) {
        assertThat(ending.applied().index()).isEqualTo(-1);
        last = steps;
      } catch (EndingDisk.Ended expected) {
        assertThat(disk.ended()).isTrue();
      }
      try (RocksStateStore again = Copying.open(store)) {
        Copying.follow(again, OWN);
        again.flush();
      }
      assertThat(digestOf(store)).isEqualTo(ownDigest);
    }
    assertThat(last).isGreaterThan(2);
  }

  /** The store contains the first or the second copy, and never files of both. */
  @Test
  void survivesCrashAtAnyStepOfSwitchingCheckpoint() throws Exception {
    Copying.Image later;
    StateDigest laterDigest;
    try (RocksStateStore source = Copying.open(directory.resolve("source"))) {
      Copying.follow(source, AHEAD + 10);
      later = Copying.Image.of(source);
      laterDigest = StateDigest.of(source);
    }
    try (RocksStateStore store = Copying.open(prepared)) {
      Copying.copy(ahead, store.intake());
      int last = Integer.MAX_VALUE;
      for (int steps = 0; steps <= last; steps++) {
        Path turned = copyOf(prepared, "turned-" + steps);
        EndingDisk disk = new EndingDisk(steps);
        StoreDirectory layout = new StoreDirectory(turned, disk);
        disk.begin();
        try (Staging staging =
            new CheckpointReceiver(store, layout, 2, FileHash.quick()).begin(later.manifest())) {
          Copying.copy(later, staging, later.manifest().bytes() / 2);
          last = steps;
        } catch (EndingDisk.Ended expected) {
          assertThat(disk.ended()).isTrue();
        }
        assertThat(digestOf(turned)).isIn(ownDigest, aheadDigest);
        try (RocksStateStore again = Copying.open(turned)) {
          Copying.copy(later, again.intake());
        }
        assertThat(digestOf(turned)).isEqualTo(laterDigest);
      }
    }
  }

  private void assertOldThenNew(List<StateDigest> found) {
    int firstNew = found.indexOf(aheadDigest);
    assertThat(firstNew).isPositive();
    assertThat(found.subList(0, firstNew)).containsOnly(ownDigest);
    assertThat(found.subList(firstNew, found.size())).containsOnly(aheadDigest);
  }

  private static StateDigest digestOf(Path store) {
    try (RocksStateStore opened = Copying.open(store)) {
      return StateDigest.of(opened);
    }
  }

  private Path copyOf(Path store, String name) throws IOException {
    Path copy = directory.resolve(name);
    Copying.copyFolder(store, copy);
    return copy;
  }

  private static List<String> names(Path store) throws IOException {
    try (Stream<Path> found = Files.list(store)) {
      return found.map(path -> path.getFileName().toString()).sorted().toList();
    }
  }

  /** Performs a limited number of steps. A deletion that exceeds the limit is only half done. */
  private static final class EndingDisk implements DurableFiles {
    private int left;
    private boolean begun;
    private boolean ended;

    EndingDisk(int steps) {
      left = steps;
    }

    void begin() {
      begun = true;
    }

    boolean ended() {
      return ended;
    }

    private boolean ends() {
      if (ended || (begun && left-- == 0)) {
        ended = true;
      }
      return ended;
    }

    @Override
    public void write(Path file, byte[] bytes) throws IOException {
      if (ends()) {
        Files.write(file, new byte[bytes.length / 2]);
        throw new Ended();
      }
      REAL.write(file, bytes);
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
      if (ends()) {
        throw new Ended();
      }
      REAL.rename(from, to);
    }

    @Override
    public void sync(Path folder) throws IOException {
      if (ends()) {
        throw new Ended();
      }
      REAL.sync(folder);
    }

    @Override
    public void delete(Path path) throws IOException {
      if (ends()) {
        if (Files.isDirectory(path)) {
          List<Path> inside;
          try (Stream<Path> found = Files.list(path)) {
            inside = found.sorted().toList();
          }
          for (Path file : inside.subList(0, inside.size() / 2)) {
            REAL.delete(file);
          }
        }
        throw new Ended();
      }
      REAL.delete(path);
    }

    /** The simulated end of the process. */
    private static final class Ended extends RuntimeException {
      private static final long serialVersionUID = 1L;
    }
  }
}
