// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.consensus.ratis.LogPurger.CopyHolds;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

final class CopyHoldsTest {
  private final AtomicLong nanos = new AtomicLong();
  private final CopyHolds holds = new CopyHolds(nanos::get);

  private void pass(Duration time) {
    nanos.addAndGet(time.toNanos());
  }

  @Test
  void logIsRetainedForSlowestDownload() {
    assertThat(holds.first()).isEqualTo(Long.MAX_VALUE);
    holds.copying("n2", 100, 1);
    holds.copying("n3", 70, 1);
    assertThat(holds.first()).isEqualTo(70);
  }

  @Test
  void silentDownloaderHasNoHold() {
    holds.copying("n2", 100, 1);
    pass(CopyHolds.SILENCE_MAX);
    assertThat(holds.first()).isEqualTo(100);
    pass(Duration.ofNanos(1));
    assertThat(holds.first()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void aStalledDownloadLosesItsHoldUntilItRestarts() {
    for (Duration past = Duration.ZERO;
        past.compareTo(CopyHolds.LONGEST) <= 0;
        past = past.plusSeconds(30)) {
      holds.copying("n2", 100, 1);
      assertThat(holds.first()).isEqualTo(100);
      pass(Duration.ofSeconds(30));
    }
    holds.copying("n2", 100, 1);
    assertThat(holds.first()).isEqualTo(Long.MAX_VALUE);
    holds.copying("n2", 500, 1);
    assertThat(holds.first()).isEqualTo(500);
  }

  @Test
  void aDownloadThatAdvancesKeepsItsHoldForHours() {
    for (long step = 1; step < 500; step++) {
      holds.copying("n2", 100, step);
      pass(Duration.ofSeconds(30));

      assertThat(holds.first()).isEqualTo(100);
      assertThat(holds.progress("n2")).isEqualTo(step);
    }
  }

  /** The node that gives the state may lead by the time the copy is complete. */
  @Test
  void snapshotSourceRetainsLaterEntries() throws IOException {
    List<Long> keptWhileTaken = new ArrayList<>();
    try (Checkpoint copy =
        holds.take(
            () -> {
              keptWhileTaken.add(holds.first());
              return new EmptyCheckpoint();
            },
            70,
            () -> {})) {
      pass(CopyHolds.SILENCE_MAX);
      assertThat(copy.read("a", 0, 1)).isEmpty();
      pass(CopyHolds.SILENCE_MAX);
      assertThat(holds.first()).isEqualTo(70);
      pass(Duration.ofNanos(1));
      assertThat(holds.first()).as("nobody reads the copy").isEqualTo(Long.MAX_VALUE);
    }
    try (Checkpoint another = holds.take(EmptyCheckpoint::new, 80, () -> {})) {
      assertThat(another.manifest().files()).isEmpty();
      assertThat(holds.first()).isEqualTo(80);
    }
    assertThat(keptWhileTaken).containsExactly(70L);
    assertThat(holds.first()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void failedCheckpointRetainsNoLog() {
    assertThatThrownBy(() ->
            holds.take(
                () -> {
                  throw new IOException("no room");
                },
                70,
                () -> {}))
        .hasMessage("no room");
    assertThat(holds.first()).isEqualTo(Long.MAX_VALUE);
  }

  private static final class EmptyCheckpoint implements Checkpoint {
    @Override
    public Manifest manifest() {
      return new Manifest("id", 1, "c", 0, new LogPosition(1, 70), 5, List.of());
    }

    @Override
    public byte[] read(String name, long offset, int length) {
      return new byte[0];
    }

    @Override
    public void close() {}
  }
}
