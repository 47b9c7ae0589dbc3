// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.snapshot.SampleSnapshots;
import dev.stele.snapshot.SnapshotVerifier;
import dev.stele.snapshot.place.MortalDisk.Killed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Wherever a publisher crashes, the pointer names a complete snapshot, and the next publisher
 * continues.
 */
final class PublisherKilledTest {
  /** What a publication takes of steps, at least: fewer would mean that nothing was tried. */
  private static final int MIN_STEPS = 30;

  private static final int PUBLICATIONS = 4;

  @TempDir private Path temporary;

  private enum End {
    KILLED,
    POWER_LOST,
    POWER_LOST_WITH_THE_LAST_RENAME
  }

  /** Snapshots of revisions 10, 11 and so on, written in steps that can be the last. */
  private static final class Source implements SnapshotSource {
    private final MortalDisk disk;
    private long revision;

    Source(MortalDisk disk, long revision) {
      this.disk = disk;
      this.revision = revision;
    }

    @Override
    public long revision() {
      return revision;
    }

    @Override
    public void saveTo(Path file) throws IOException {
      revision++;
      byte[] bytes =
          SampleSnapshots.bytes(SampleSnapshots.header(revision), SampleSnapshots.facts(100, 100));
      disk.step(
          () -> Files.write(file, Arrays.copyOf(bytes, bytes.length / 2)),
          () -> Files.write(file, bytes));
    }
  }

  private static final PublisherLock ALONE =
      new PublisherLock() {
        @Override
        public boolean acquire(Duration wait) {
          return true;
        }

        @Override
        public boolean isHeld() {
          return true;
        }
      };

  private SnapshotPublisher publisher(Path folder, MortalDisk disk, long revision) {
    return new SnapshotPublisher(
        new Source(disk, revision),
        new DirectoryPlace(folder, disk),
        ALONE,
        new PublisherPlan(Duration.ofMinutes(5), 0, new Retention(2, Duration.ZERO)),
        temporary.resolve("taken"),
        event -> {});
  }

  @Test
  void pointerNamesACompleteSnapshotAfterAKillAtAnyStep() throws Exception {
    for (End end : End.values()) {
      int step = 0;
      while (dies(end, step)) {
        step++;
      }
      assertThat(step).as("steps of %d publications", PUBLICATIONS).isGreaterThan(MIN_STEPS);
    }
  }

  /** Whether the publisher did not get to its end before step {@code last}. */
  private boolean dies(End end, int last) throws Exception {
    String when = end + " at step " + last;
    Path folder = temporary.resolve(end + "-" + last);
    MortalDisk disk = new MortalDisk(last);
    SnapshotPublisher mortal = publisher(folder, disk, 10);
    int published = 0;
    boolean killed = false;
    try {
      for (; published < PUBLICATIONS; published++) {
        mortal.publishOnce();
      }
    } catch (Killed e) {
      killed = true;
      if (end != End.KILLED) {
        disk.losePower(end == End.POWER_LOST_WITH_THE_LAST_RENAME);
      }
    }
    pointsToAWholeOne(folder, published, when);
    publisher(folder, new MortalDisk(Integer.MAX_VALUE), 100).publishOnce();
    pointsToAWholeOne(folder, 1, when + ", and published again");
    try (var files = Files.list(folder)) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .as(when)
          .hasSizeLessThanOrEqualTo(3)
          .noneMatch(name -> name.endsWith(".part"));
    }
    return killed;
  }

  private void pointsToAWholeOne(Path folder, int published, String when) throws IOException {
    DirectoryPlace place = new DirectoryPlace(folder);
    if (!Files.exists(folder.resolve(Pointer.NAME))) {
      assertThat(published).as("published without a pointer, " + when).isZero();
      return;
    }
    PublishedSnapshot latest = place.latest().orElseThrow();
    assertThat(latest.revision()).as(when).isGreaterThanOrEqualTo(10L + published);
    assertThat(SnapshotVerifier.verify(folder.resolve(latest.name()), bytes -> {}).damages())
        .as(when)
        .isEmpty();
    List<PassedOver> passedOver = new ArrayList<>();
    assertThat(
            new SnapshotCatalogue(place, passedOver::add)
                .fetchNewest(temporary.resolve("copy"), header -> true))
        .as(when)
        .map(Fetched::snapshot)
        .contains(latest);
    assertThat(passedOver).as(when).isEmpty();
  }
}
