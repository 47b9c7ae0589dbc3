// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import dev.stele.client.internal.concurrent.Scheduler.SleepAwareClock;
import java.time.Instant;
import java.util.concurrent.DelayQueue;
import java.util.concurrent.Delayed;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.slf4j.LoggerFactory;

/**
 * The clock of this machine. Its one daemon thread starts with the first task. Unlike the JDK's
 * timers, these count the time that the machine was suspended.
 */
public final class SystemScheduler implements Scheduler {
  /** The name of the thread that times requests. */
  public static final String THREAD = "stele-client-timer";

  /** The name of the thread that times leases. No callback runs on it. */
  public static final String LEASE_THREAD = "stele-client-lease-timer";

  // One clock for all schedulers, so that their times can be compared.
  private static final SleepAwareClock CLOCK = SleepAwareClock.ofThisMachine();

  /** A task that became due during a suspend runs within this time after it. */
  private static final long POLL_MILLIS = 250;

  /**
   * With more than 125 threads in this JVM, each polls less often, so that idle clients stay cheap.
   */
  private static final long POLL_MILLIS_PER_THREAD = 2;

  private static final AtomicLong THREADS = new AtomicLong();

  private final LongSupplier clock;
  private final DelayQueue<Timer> timers = new DelayQueue<>();
  private final AtomicLong numbers = new AtomicLong();
  private final Thread thread;
  private volatile boolean closed;

  /** Set before the thread checks for timers. Without any, it sleeps until the next is added. */
  private volatile boolean idle;

  /**
   * Starts no thread yet.
   *
   * @param name of its thread
   */
  public SystemScheduler(String name) {
    this(name, CLOCK::nanoTime);
  }

  SystemScheduler(String name, LongSupplier clock) {
    this.clock = clock;
    this.thread = new Thread(this::run, name);
    thread.setDaemon(true);
  }

  @Override
  public long nanoTime() {
    return clock.getAsLong();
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
  public void schedule(long delayNanos, Runnable task) {
    if (closed) {
      return;
    }
    long number = numbers.getAndIncrement();
    // Due times are compared by their difference, which must not overflow.
    long dueNanos = nanoTime() + Math.max(0, Math.min(delayNanos, Long.MAX_VALUE / 2));
    timers.add(new Timer(clock, dueNanos, number, task));
    if (number == 0) {
      thread.start();
    } else if (idle) {
      LockSupport.unpark(thread);
    }
  }

  private void run() {
    THREADS.incrementAndGet();
    try {
      runTimers();
    } finally {
      THREADS.decrementAndGet();
    }
  }

  private void runTimers() {
    while (!closed) {
      try {
        idle = true;
        if (timers.isEmpty()) {
          LockSupport.park(this);
          boolean unused = Thread.interrupted();
          continue;
        }
        idle = false;
        long pollMillis = Math.max(POLL_MILLIS, POLL_MILLIS_PER_THREAD * THREADS.get());
        Timer due = timers.poll(pollMillis, TimeUnit.MILLISECONDS);
        if (due != null && !closed) {
          due.task.run();
        }
      } catch (InterruptedException e) {
        // Only close() ends the thread.
      } catch (RuntimeException | Error e) {
        LoggerFactory.getLogger(SystemScheduler.class)
            .atError()
            .setCause(e)
            .log("a timer failed because of a bug in this client");
      }
    }
  }

  @Override
  public void close() {
    closed = true;
    timers.clear();
    thread.interrupt();
  }

  private record Timer(LongSupplier clock, long dueNanos, long number, Runnable task)
      implements Delayed {
    @Override
    public long getDelay(TimeUnit unit) {
      return unit.convert(dueNanos - clock.getAsLong(), TimeUnit.NANOSECONDS);
    }

    @Override
    public int compareTo(Delayed delayed) {
      Timer other = (Timer) delayed;
      int byTime = Long.signum(dueNanos - other.dueNanos);
      return byTime != 0 ? byTime : Long.compare(number, other.number);
    }
  }
}
