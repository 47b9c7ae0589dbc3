// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import java.util.concurrent.TimeUnit;

/**
 * The shortest recent round trip. The minimum measures the link, whereas an average would also grow
 * with CPU load, when large batches matter most. Not thread-safe.
 */
final class RoundTripEstimate {
  /** A sample counts for its own window and the next one that has any. */
  static final long WINDOW_MILLIS = 5_000;

  private static final long WINDOW_NANOS = TimeUnit.MILLISECONDS.toNanos(WINDOW_MILLIS);
  private static final long NONE = Long.MAX_VALUE;

  private long previous = NONE;
  private long current = NONE;
  private long windowStartNanos;

  void add(long begunNanos, long endedNanos) {
    if (current == NONE || endedNanos - windowStartNanos >= WINDOW_NANOS) {
      previous = current;
      current = NONE;
      windowStartNanos = endedNanos;
    }
    current = Math.min(current, endedNanos - begunNanos);
  }

  /** 0 before the first sample. */
  long nanos() {
    return current == NONE ? 0 : Math.min(previous, current);
  }
}
