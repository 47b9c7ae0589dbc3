// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/**
 * Counts operations after the warm-up. With a rate it counts those that were due in the measured
 * time, however late they completed: otherwise the slowest would be missing. Thread-safe.
 */
public final class Meter {
  /** Longer latencies count as this long. */
  static final long LATENCY_MAX_MICROS = TimeUnit.HOURS.toMicros(1);

  private static final int DIGITS = 3;

  private final Histogram latencyMicros = new ConcurrentHistogram(1, LATENCY_MAX_MICROS, DIGITS);
  private final boolean byDue;
  private final LongAdder operations = new LongAdder();
  private final LongAdder answeredInTime = new LongAdder();
  private final LongAdder unknown = new LongAdder();
  private final ErrorCounts errors = new ErrorCounts();
  private final AtomicLong longestGapNanos = new AtomicLong();
  private final AtomicLong lastSuccessNanos = new AtomicLong();
  private volatile long fromNanos = Long.MAX_VALUE;
  private volatile long toNanos = Long.MAX_VALUE;
  private volatile boolean measuring;

  /** A meter of what completes in the measured time. */
  public Meter() {
    this(false);
  }

  /**
   * A meter.
   *
   * @param byDue whether to count what was due in the measured time, and not what completed in it
   */
  Meter(boolean byDue) {
    this.byDue = byDue;
  }

  /** Begins the measured time. */
  public void start(long nowNanos) {
    lastSuccessNanos.set(nowNanos);
    fromNanos = nowNanos;
    measuring = true;
  }

  /**
   * Ends the measured time. An operation that completes later counts only if it was due before the
   * end.
   */
  public void stop(long nowNanos) {
    toNanos = nowNanos;
    measuring = false;
    noteGap(nowNanos - lastSuccessNanos.get());
  }

  /** Records the success of an operation that started, or was due, at {@code startNanos}. */
  public void succeeded(long startNanos, long nowNanos) {
    boolean isInTime = measuring && nowNanos >= fromNanos;
    if (isInTime) {
      answeredInTime.increment();
      noteGap(nowNanos - lastSuccessNanos.getAndAccumulate(nowNanos, Math::max));
    }
    if (byDue ? wasDue(startNanos) : isInTime) {
      operations.increment();
      long micros = TimeUnit.NANOSECONDS.toMicros(nowNanos - startNanos);
      latencyMicros.recordValue(Math.max(1, Math.min(LATENCY_MAX_MICROS, micros)));
    }
  }

  private boolean wasDue(long startNanos) {
    return startNanos >= fromNanos && startNanos < toNanos;
  }

  /** Records the failure of an operation that started, or was due, at {@code startNanos}. */
  public void failed(long startNanos, Failure failure) {
    if (byDue ? !wasDue(startNanos) : !measuring) {
      return;
    }
    errors.add(failure.reason());
    if (failure.mayHaveHappened()) {
      unknown.increment();
    }
  }

  private void noteGap(long nanos) {
    longestGapNanos.accumulateAndGet(nanos, Math::max);
  }

  /** Successes that count. */
  public long operations() {
    return operations.sum();
  }

  /** Successes that completed in the measured time, for the throughput. */
  long answeredInTime() {
    return answeredInTime.sum();
  }

  /** Failures whose outcome is unknown. */
  public long unknown() {
    return unknown.sum();
  }

  /** The longest time without any success. */
  public long longestGapNanos() {
    return longestGapNanos.get();
  }

  /** How many failures each reason had, by name. */
  public Map<String, Long> errors() {
    return errors.counts();
  }

  /** Failures that count. */
  public long failures() {
    return errors.total();
  }

  /** Latencies of the successes; a copy. */
  public Histogram latencyMicros() {
    return latencyMicros.copy();
  }

  /** How often operations failed, by reason. Thread-safe. */
  public static final class ErrorCounts {
    private final Map<String, LongAdder> counts = new ConcurrentHashMap<>();

    /** Counts a failure. */
    public void add(String reason) {
      counts.computeIfAbsent(reason, first -> new LongAdder()).increment();
    }

    /** How many failures each reason had, by name. */
    public Map<String, Long> counts() {
      Map<String, Long> sums = new TreeMap<>();
      counts.forEach((reason, count) -> sums.put(reason, count.sum()));
      return sums;
    }

    /** The number of all failures. */
    public long total() {
      return counts.values().stream().mapToLong(LongAdder::sum).sum();
    }
  }
}
