// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A node's own disk, by a script. */
final class DiskSpaceMonitorTest {
  private static final long MIB = 1 << 20;
  private static final Path DATA = Path.of("/data/store");

  private final AtomicLong nanos = new AtomicLong();
  private final List<String> reported = new ArrayList<>();
  private final Alarms alarms =
      new Alarms(
          new Alarms.Listener() {
            @Override
            public void raised(Alarm alarm, String why) {
              reported.add("raised " + alarm);
            }

            @Override
            public void cleared(Alarm alarm) {
              reported.add("cleared " + alarm);
            }
          });

  /** Negative: it can't be read. */
  private long freeMib;

  private long pendingMib;

  private final DiskSpaceMonitor watch =
      new DiskSpaceMonitor(
          () -> {
            if (freeMib < 0) {
              throw new IOException("Input/output error");
            }
            return new FreeSpace.Least(DATA, freeMib * MIB);
          },
          100 * MIB,
          () -> pendingMib * MIB,
          alarms,
          nanos::get);

  private boolean lowAt(long mib) {
    freeMib = mib;
    watch.poll();
    return alarms.isRaised(Alarm.DISK_LOW);
  }

  @Test
  void spaceThatAcceptedWritesWillTakeIsNotFree() {
    pendingMib = 30;
    assertThat(lowAt(130)).isFalse();
    assertThat(lowAt(129)).isTrue();
    assertThat(alarms.raised().get(Alarm.DISK_LOW)).contains("compactions need 30 MiB");
    assertThat(lowAt(154)).isTrue();
    assertThat(lowAt(155)).isFalse();
  }

  @Test
  void alarmRaisesBelowReserveAndClearsAQuarterAbove() {
    assertThat(lowAt(100)).isFalse();
    assertThat(lowAt(99)).isTrue();
    assertThat(alarms.raised().get(Alarm.DISK_LOW))
        .contains(DATA + " has 99 MiB free", "reserve is 100 MiB", "until 125 MiB is free");
    assertThat(lowAt(100)).isTrue();
    assertThat(lowAt(124)).isTrue();
    assertThat(lowAt(125)).isFalse();
    assertThat(lowAt(100)).as("it was fine before").isFalse();
    assertThat(reported).containsExactly("raised DISK_LOW", "cleared DISK_LOW");
  }

  @Test
  void unreadableDiskCountsAsLowAfterGracePeriod() {
    assertThat(lowAt(200)).isFalse();
    assertThat(lowAt(-1)).isFalse();
    nanos.addAndGet(DiskSpaceMonitor.UNREADABLE_GRACE.toNanos() - 1);
    assertThat(lowAt(-1)).isFalse();
    nanos.addAndGet(1);
    assertThat(lowAt(-1)).isTrue();
    assertThat(alarms.raised().get(Alarm.DISK_LOW)).contains("Input/output error");
    assertThat(watch.freeBytes()).isEqualTo(200 * MIB);
    assertThat(lowAt(200)).isFalse();
  }

  @Test
  void successfulReadResetsGracePeriod() {
    assertThat(lowAt(-1)).isFalse();
    nanos.addAndGet(DiskSpaceMonitor.UNREADABLE_GRACE.toNanos() / 2);
    assertThat(lowAt(200)).isFalse();
    assertThat(lowAt(-1)).isFalse();
    nanos.addAndGet(DiskSpaceMonitor.UNREADABLE_GRACE.toNanos() / 2);
    assertThat(lowAt(-1)).isFalse();
  }

  @Test
  @EnabledOnOs(value = OS.LINUX, disabledReason = "needs /proc, a file system without free space")
  void usesDirectoryWithLeastFreeSpace(@TempDir Path directory) throws IOException {
    FreeSpace disk = FreeSpace.of(List.of(directory, Path.of("/proc")));
    assertThat(disk.least()).isEqualTo(new FreeSpace.Least(Path.of("/proc"), 0));
    assertThat(FreeSpace.of(List.of(directory)).least().bytes()).isPositive();
  }

  @Test
  void spaceIsAmpleOnlyFarAboveTheReserveAndWhileItIsReadable() {
    long ampleMib = DiskSpaceMonitor.AMPLE_BYTES / MIB + 125;
    for (long mib : new long[] {ampleMib, ampleMib - 1, ampleMib, -1}) {
      assertThat(lowAt(mib)).isFalse();
      assertThat(watch.isAmple()).as("%d MiB", mib).isEqualTo(mib == ampleMib);
    }
  }
}
