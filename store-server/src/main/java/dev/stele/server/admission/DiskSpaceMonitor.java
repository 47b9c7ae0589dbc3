// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises {@link Alarm#DISK_LOW} when this node's free disk space falls below the reserve. It clears
 * the alarm only at 25% above the reserve, so that the alarm does not flap near the threshold.
 *
 * <p>If the free space can't be read, the last value stays valid for {@link #UNREADABLE_GRACE}.
 * After that the disk counts as low.
 */
public final class DiskSpaceMonitor {
  /** How long the free space may be unreadable before the alarm is raised. */
  static final Duration UNREADABLE_GRACE = Duration.ofSeconds(10);

  /** More than any disk writes in a second. */
  static final long AMPLE_BYTES = 16L << 30;

  private static final Logger LOG = LoggerFactory.getLogger(DiskSpaceMonitor.class);

  private final FreeSpace disk;
  private final long reserveBytes;
  private final LongSupplier pendingBytes;
  private final Alarms alarms;
  private final Ticker ticker;
  private volatile long freeBytes = -1;
  private boolean ample;
  private boolean unreadable;
  private long unreadableSinceNanos;

  /**
   * @param reserveBytes that are kept free. With 0, only an unreadable disk raises the alarm
   * @param pendingBytes what accepted writes have yet to put on the disk, which does not count as
   *     free
   */
  public DiskSpaceMonitor(
      FreeSpace disk, long reserveBytes, LongSupplier pendingBytes, Alarms alarms, Ticker ticker) {
    this.pendingBytes = pendingBytes;
    this.disk = disk;
    this.reserveBytes = reserveBytes;
    this.alarms = alarms;
    this.ticker = ticker;
  }

  /** Checks the free space once. May block on the disk. Does not throw disk errors. */
  public void poll() {
    FreeSpace.Least least;
    try {
      least = disk.least();
    } catch (IOException e) {
      ample = false;
      unreadable(e);
      return;
    }
    unreadable = false;
    freeBytes = least.bytes();
    long pending = pendingBytes.getAsLong();
    long left = Math.max(0, least.bytes() - pending);
    ample = left - clearBytes() >= AMPLE_BYTES;
    if (left < reserveBytes) {
      alarms.raise(Alarm.DISK_LOW, why(least, pending));
    } else if (left >= clearBytes()) {
      alarms.clear(Alarm.DISK_LOW);
    }
  }

  private String why(FreeSpace.Least least, long pending) {
    return "%s has %s free%s, and storage.reserve is %s: this node counts as full until %s is free"
        .formatted(
            least.place(),
            Sizes.print(least.bytes()),
            pending < 1 << 20 ? "" : ", flushes and compactions need " + Sizes.print(pending),
            Sizes.print(reserveBytes),
            Sizes.print(clearBytes()));
  }

  private long clearBytes() {
    return reserveBytes + reserveBytes / 4;
  }

  private void unreadable(IOException e) {
    if (!unreadable) {
      unreadable = true;
      unreadableSinceNanos = ticker.nanos();
      LOG.atWarn().setCause(e).log("cannot read the free disk space");
    } else if (ticker.nanos() - unreadableSinceNanos >= UNREADABLE_GRACE.toNanos()) {
      alarms.raise(Alarm.DISK_LOW, "cannot read the free disk space: " + e);
    }
  }

  /** Whether the last check found so much space that the reserve is more than a second away. */
  boolean isAmple() {
    return ample;
  }

  /** The free space at the last successful check; -1 before the first. Any thread. */
  public long freeBytes() {
    return freeBytes;
  }

  /** Formats sizes for display. */
  public static final class Sizes {
    private Sizes() {}

    /** In MiB, or below 1 MiB in KiB; rounded down. */
    public static String print(long bytes) {
      return bytes >= 1 << 20 ? (bytes >> 20) + " MiB" : (bytes >> 10) + " KiB";
    }
  }
}
