// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Starts operations at a steady rate, whether or not earlier ones have completed. Late operations
 * are started at once, with the time at which they were due. Called by one thread at a time.
 */
public final class OpenLoop {
  private final Schedule schedule;
  private final LongSupplier nanoTime;
  private final Operation operation;
  private long issued;

  /**
   * A load that begins now.
   *
   * @param rate operations a second
   * @param nanoTime a monotonic clock
   */
  public OpenLoop(int rate, LongSupplier nanoTime, Operation operation) {
    this.schedule = new Schedule(nanoTime.getAsLong(), rate);
    this.nanoTime = nanoTime;
    this.operation = operation;
  }

  /** An operation. */
  @FunctionalInterface
  public interface Operation {
    /**
     * Starts it; does not wait.
     *
     * @param number from 0
     * @param dueNanos when it should have been started
     */
    void start(long number, long dueNanos);
  }

  /** Runs on {@code timer} until the result is cancelled. */
  public ScheduledFuture<?> start(ScheduledExecutorService timer) {
    return timer.scheduleAtFixedRate(
        this::startWhatIsDue, 0, schedule.tickNanos(), TimeUnit.NANOSECONDS);
  }

  /** Starts all operations that are due. */
  public void startWhatIsDue() {
    long due = schedule.dueBy(nanoTime.getAsLong());
    while (issued < due) {
      long number = issued++;
      operation.start(number, schedule.dueNanos(number));
    }
  }

  /**
   * When operations at a steady rate are due: number 0 at once, and then one every {@code 1 / rate}
   * seconds. Latencies that count from then do not hide stalls (coordinated omission).
   *
   * @param beganNanos when the load began
   * @param rate operations a second, 1 to {@link #RATE_MAX}
   */
  public record Schedule(long beganNanos, int rate) {
    /** The maximum number of operations per second. */
    public static final int RATE_MAX = 100_000;

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Checks the rate. */
    public Schedule {
      if (rate < 1 || rate > RATE_MAX) {
        throw new IllegalArgumentException(
            "rate must be between 1 and " + RATE_MAX + ", but is " + rate);
      }
    }

    /** When the operation {@code number} is due. */
    public long dueNanos(long number) {
      // In two parts, since nanoseconds times a rate would overflow within hours.
      return beganNanos + number / rate * SECOND + number % rate * SECOND / rate;
    }

    /** How many operations are due by then. */
    public long dueBy(long nowNanos) {
      long elapsed = nowNanos - beganNanos;
      return elapsed < 0 ? 0 : elapsed / SECOND * rate + elapsed % SECOND * rate / SECOND + 1;
    }

    /**
     * The interval at which to start due operations: one operation's, but at least a millisecond.
     */
    long tickNanos() {
      return Math.max(TimeUnit.MILLISECONDS.toNanos(1), SECOND / rate);
    }
  }
}
