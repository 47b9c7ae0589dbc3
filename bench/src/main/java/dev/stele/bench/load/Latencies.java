// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.TimeUnit;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** A histogram of durations. Thread-safe. */
public final class Latencies {
  /** Longer durations count as this long. */
  private static final long MAX_MICROS = TimeUnit.HOURS.toMicros(1);

  private final Histogram micros = new ConcurrentHistogram(1, MAX_MICROS, 3);

  public void record(long nanos) {
    micros.recordValue(Math.max(1, Math.min(MAX_MICROS, TimeUnit.NANOSECONDS.toMicros(nanos))));
  }

  public void add(Latencies other) {
    micros.add(other.micros());
  }

  public long count() {
    return micros.getTotalCount();
  }

  public Spread spread() {
    return new Spread(
        micros.getValueAtPercentile(50), micros.getValueAtPercentile(99), micros.getMaxValue());
  }

  /** A copy of the histogram. */
  Histogram micros() {
    return micros.copy();
  }
}
