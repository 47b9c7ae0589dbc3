// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * Counts operations after the warm-up. With a rate it counts those that were due in the measured
 * time, however late they completed: otherwise the slowest would be missing. Thread-safe.
 */
public final class Meter {
  private final Latencies latencies = new Latencies();
  private final boolean byDue;

  private final LongAdder answeredInTime = new LongAdder();
  private final LongAdder unknown = new LongAdder();
  private final Map<String, LongAdder> errors = new ConcurrentHashMap<>();
  private final AtomicLong longestGapNanos = new AtomicLong();
  private final AtomicLong lastSuccessNanos = new AtomicLong();
  private volatile long fromNanos = Long.MAX_VALUE;
  private volatile long toNanos = Long.MAX_VALUE;
  private volatile boolean measuring;

  /**
   * @param byDue whether to count what was due in the measured time, and not what completed in it
   */
  Meter(boolean byDue) {
    this.byDue = byDue;
  }

  void start(long nowNanos) {
    lastSuccessNanos.set(nowNanos);
    fromNanos = nowNanos;
    measuring = true;
  }

  /**
   * Ends the measured time. An operation that completes later counts only if it was due before the
   * end.
   */
  void stop(long nowNanos) {
    toNanos = nowNanos;
    measuring = false;
    noteGap(nowNanos - lastSuccessNanos.get());
  }

  /** Records the success of an operation that started, or was due, at {@code startNanos}. */
  void succeeded(long startNanos, long nowNanos) {
    boolean isInTime = measuring && nowNanos >= fromNanos;
    if (isInTime) {
      answeredInTime.increment();
      noteGap(nowNanos - lastSuccessNanos.getAndAccumulate(nowNanos, Math::max));
    }
    if (byDue ? wasDue(startNanos) : isInTime) {
      latencies.record(nowNanos - startNanos);
    }
  }

  /** Whether a moment lies in the measured time. */
  public boolean wasDue(long startNanos) {
    return startNanos >= fromNanos && startNanos < toNanos;
  }

  /** Records the failure of an operation that started, or was due, at {@code startNanos}. */
  void failed(long startNanos, Failure failure) {
    if (byDue ? !wasDue(startNanos) : !measuring) {
      return;
    }
    errors.computeIfAbsent(failure.reason(), first -> new LongAdder()).increment();
    if (failure.mayHaveHappened()) {
      unknown.increment();
    }
  }

  private void noteGap(long nanos) {
    longestGapNanos.accumulateAndGet(nanos, Math::max);
  }

  /** Successes that count. */
  public long operations() {
    return latencies.count();
  }

  /** The length of the measured time, once it has ended. */
  public double seconds() {
    return (toNanos - fromNanos) / 1e9;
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
    Map<String, Long> sums = new TreeMap<>();
    errors.forEach((reason, count) -> sums.put(reason, count.sum()));
    return sums;
  }

  /** Failures that count. */
  public long failures() {
    return errors.values().stream().mapToLong(LongAdder::sum).sum();
  }

  /** Latencies of the successes. */
  public Latencies latencies() {
    return latencies;
  }
}
