// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.port.Ticker;

/**
 * The clock for lease deadlines: the node's ticker minus process pauses. During a pause, renewals
 * may arrive that the node would otherwise have handled in time, so a pause does not count. This
 * clock never runs faster than the ticker, so nothing expires early.
 *
 * <p>One thread reads the time; any thread may ask how much was subtracted.
 */
final class LeaseTime {
  private final Ticker ticker;
  private final LeaseTimings timings;
  private long readNanos;
  private boolean asleep;
  private volatile long givenBackNanos;

  LeaseTime(Ticker ticker, LeaseTimings timings) {
    this.ticker = ticker;
    this.timings = timings;
    readNanos = ticker.nanos();
  }

  /**
   * The current time. It is read at least once per {@link LeaseTimings#scanNanos}. A clearly longer
   * gap since the last reading means that the process was paused, and the excess is subtracted.
   */
  long now() {
    long ticks = ticker.nanos();
    long gap = ticks - readNanos;
    readNanos = ticks;
    if (gap > timings.stallNanos() && !asleep) {
      giveBack(gap - timings.scanNanos());
    }
    asleep = false;
    return ticks - givenBackNanos;
  }

  /** The gap until the next reading is no pause. Nothing may be timed meanwhile. */
  void sleep() {
    asleep = true;
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // by one thread
  private void giveBack(long nanos) {
    givenBackNanos += nanos;
  }

  /** The node's ticker at the last reading. */
  long ticks() {
    return readNanos;
  }

  /** The total time of all pauses. */
  long givenBackNanos() {
    return givenBackNanos;
  }

  /** The time until {@code deadline}. Any thread. */
  long until(long deadline) {
    return deadline - (ticker.nanos() - givenBackNanos);
  }
}
