// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.internal.concurrent.Scheduler;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** The clock of one process over simulated time. It runs fast or slow, and its timers fire late. */
final class DriftingTime implements Scheduler {
  private static final double MILLION = 1e6;

  private final SimulatedTime time;
  private final Random random;
  private final double rate;
  private final long originNanos;
  private final BooleanSupplier pauses;
  private boolean closed;

  /**
   * A clock.
   *
   * @param ppm how much faster than simulated time; negative: slower
   * @param originNanos what it shows at the beginning
   * @param pauses whether the process may pause for seconds
   */
  DriftingTime(
      SimulatedTime time, Random random, double ppm, long originNanos, BooleanSupplier pauses) {
    this.time = time;
    this.random = random;
    this.rate = 1 + ppm / MILLION;
    this.originNanos = originNanos;
    this.pauses = pauses;
  }

  @Override
  public long nanoTime() {
    return originNanos + (long) (time.nanoTime() * rate);
  }

  @Override
  public long wallMicros() {
    return time.wallMicros();
  }

  @Override
  public double random() {
    return random.nextDouble();
  }

  @Override
  public void schedule(long delayNanos, Runnable task) {
    long lateNanos = TimeUnit.MICROSECONDS.toNanos(random.nextInt(2_000));
    if (random.nextInt(200) == 0 && pauses.getAsBoolean()) {
      // A pause of the whole process, as far as a timer can tell.
      lateNanos = TimeUnit.MILLISECONDS.toNanos(random.nextInt(3_000));
    }
    time.schedule(
        (long) (delayNanos / rate) + lateNanos,
        () -> {
          if (!closed) {
            task.run();
          }
        });
  }

  @Override
  public void close() {
    closed = true;
  }
}
