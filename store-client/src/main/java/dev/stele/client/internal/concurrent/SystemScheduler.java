// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import dev.stele.client.internal.concurrent.Scheduler.SleepAwareClock;
import java.time.Instant;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** The clock of this machine. Its one daemon thread starts with the first task. */
public final class SystemScheduler implements Scheduler {
  /** The name of the thread that times requests. */
  public static final String THREAD = "stele-client-timer";

  /** The name of the thread that times leases. No callback runs on it. */
  public static final String LEASE_THREAD = "stele-client-lease-timer";

  // One clock for all schedulers, so that their times can be compared.
  private static final SleepAwareClock CLOCK = SleepAwareClock.ofThisMachine();

  private final ScheduledThreadPoolExecutor executor;

  /**
   * Starts no thread yet.
   *
   * @param name of its thread
   */
  public SystemScheduler(String name) {
    executor =
        new ScheduledThreadPoolExecutor(
            1,
            task -> {
              Thread thread = new Thread(task, name);
              thread.setDaemon(true);
              return thread;
            });
  }

  @Override
  public long nanoTime() {
    return CLOCK.nanoTime();
  }

  @Override
  public long wallMicros() {
    Instant now = Instant.now();
    return TimeUnit.SECONDS.toMicros(now.getEpochSecond())
        + TimeUnit.NANOSECONDS.toMicros(now.getNano());
  }

  @Override
  public double random() {
    return ThreadLocalRandom.current().nextDouble();
  }

  @Override
  @SuppressWarnings(
      "FutureReturnValueIgnored") // tasks report through the request that they belong to
  public void schedule(long delayNanos, Runnable task) {
    try {
      executor.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      if (!executor.isShutdown()) {
        throw e;
      }
    }
  }

  @Override
  public void close() {
    executor.shutdownNow();
  }
}
