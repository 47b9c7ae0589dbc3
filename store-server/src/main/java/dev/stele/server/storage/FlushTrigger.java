// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.port.Ticker;
import java.util.concurrent.TimeUnit;

/**
 * Counts what was committed since the last flush and the last write-back, and decides when the next
 * one is due. Any thread.
 */
final class FlushTrigger {
  private final StorageSettings settings;
  private final Ticker ticker;
  private final Runnable wake;
  private final long memTableBytes;
  private long commands;
  private long bytes;
  private long unwrittenBytes;

  /**
   * When the first change since the last flush was committed. Only valid if {@link #commands} is
   * not 0.
   */
  private long sinceNanos;

  /**
   * @param memTableBytes committed bytes after which the memtables are written back
   * @param wake runs when something becomes due earlier than before
   */
  FlushTrigger(StorageSettings settings, long memTableBytes, Ticker ticker, Runnable wake) {
    this.settings = settings;
    this.memTableBytes = memTableBytes;
    this.ticker = ticker;
    this.wake = wake;
  }

  /** One log entry was committed. Runs on the writing thread. */
  synchronized void committed(int changes, long entryBytes) {
    boolean first = commands == 0;
    Due before = due();
    if (first) {
      sinceNanos = ticker.nanos();
    }
    commands += Math.max(1, changes);
    bytes += entryBytes;
    unwrittenBytes += entryBytes;
    if (first || due() != before) {
      wake.run();
    }
  }

  /** Marks the start of a write-back of everything committed before this call. */
  synchronized void writingBack() {
    unwrittenBytes = 0;
  }

  /** Marks the start of a flush of everything committed before this call. */
  synchronized void flushing() {
    commands = 0;
    bytes = 0;
    unwrittenBytes = 0;
  }

  /** What should be done now. */
  synchronized Due due() {
    if (large() || old()) {
      return Due.FLUSH;
    }
    return unwrittenBytes >= memTableBytes ? Due.WRITE_BACK : Due.NOTHING_YET;
  }

  /** How long nothing will be due if nothing else is committed. */
  synchronized long nanosUntilDue() {
    return commands == 0 ? WorkerThread.UNTIL_WOKEN : Math.max(0, nanosUntilOld());
  }

  private boolean large() {
    return commands >= settings.flushCommands() || bytes >= settings.flushBytes();
  }

  private boolean old() {
    return commands > 0 && nanosUntilOld() <= 0;
  }

  private long nanosUntilOld() {
    long age = ticker.nanos() - sinceNanos;
    return TimeUnit.MILLISECONDS.toNanos(settings.flushIntervalMillis()) - age;
  }

  /** What there is to do. */
  enum Due {
    NOTHING_YET,
    WRITE_BACK,
    FLUSH
  }
}
