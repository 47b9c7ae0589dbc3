// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.TimeUnit;

/**
 * When operations at a steady rate are due: number 0 at once, and then one every {@code 1 / rate}
 * seconds. Latencies that count from then do not hide stalls (coordinated omission).
 *
 * @param beganNanos when the load began
 * @param rate operations a second, 1 to {@link #RATE_MAX}
 */
record Schedule(long beganNanos, int rate) {
  static final int RATE_MAX = 100_000;

  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

  Schedule {
    Ranges.within("rate", rate, 1, RATE_MAX);
  }

  /** When the operation {@code number} is due. */
  long dueNanos(long number) {
    // In two parts, since nanoseconds times a rate would overflow within hours.
    return beganNanos + number / rate * SECOND + number % rate * SECOND / rate;
  }

  /** How many operations are due by then. */
  long dueBy(long nowNanos) {
    long elapsed = nowNanos - beganNanos;
    return elapsed < 0 ? 0 : elapsed / SECOND * rate + elapsed % SECOND * rate / SECOND + 1;
  }

  /** The interval at which to start due operations: one operation's, but at least a millisecond. */
  long tickNanos() {
    return Math.max(TimeUnit.MILLISECONDS.toNanos(1), SECOND / rate);
  }
}
