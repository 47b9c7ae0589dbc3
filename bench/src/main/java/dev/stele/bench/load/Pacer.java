// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Starts operations at a steady rate, as far as clients are free. An operation that waits for a
 * client is late, and its latency counts from when it was due. Thread-safe.
 */
final class Pacer {
  /** No operation is due. */
  static final long NONE = Long.MIN_VALUE;

  private final LongSupplier nanoTime;
  private final AtomicLong issued = new AtomicLong();
  private final Queue<Runnable> parked = new ConcurrentLinkedQueue<>();
  private volatile Schedule schedule;
  private volatile long last = Long.MAX_VALUE;

  /** A schedule that begins now. */
  Pacer(int rate, LongSupplier nanoTime) {
    this.schedule = new Schedule(nanoTime.getAsLong(), rate);
    this.nanoTime = nanoTime;
  }

  /**
   * Moves the beginning of the schedule shortly ahead, so that the ticks come when operations are
   * due. A later tick would add to every latency.
   *
   * @return the time until the first tick
   */
  long restart() {
    schedule = new Schedule(nanoTime.getAsLong() + tickNanos(), schedule.rate());
    return schedule.beganNanos() - nanoTime.getAsLong();
  }

  /** Takes the next operation: the moment at which it was due, or {@link #NONE}. */
  long take() {
    long due = Math.min(last, schedule.dueBy(nanoTime.getAsLong()));
    long number;
    do {
      number = issued.get();
      if (number >= due) {
        return NONE;
      }
    } while (!issued.compareAndSet(number, number + 1));
    return schedule.dueNanos(number);
  }

  /** Runs {@code client} once an operation is due. */
  void park(Runnable client) {
    parked.add(client);
  }

  /**
   * Ends the schedule: no operation is due after that moment. Those that were due earlier still
   * start.
   */
  void end(long nowNanos) {
    last = schedule.dueBy(nowNanos - 1);
  }

  /** Whether all operations that were due before the end have started. */
  boolean isWorkedOff() {
    return issued.get() >= last;
  }

  /**
   * Starts no more operations after the end, and reports the due time of each one that never
   * started.
   */
  void giveUp(LongConsumer due) {
    for (long number = issued.getAndSet(Long.MAX_VALUE); number < last; number++) {
      due.accept(schedule.dueNanos(number));
    }
  }

  /**
   * Runs waiting clients for the operations that are due. Has to be called every {@link
   * #tickNanos}.
   */
  void tick() {
    Runnable client;
    while (issued.get() < schedule.dueBy(nanoTime.getAsLong())
        && (client = parked.poll()) != null) {
      client.run();
    }
  }

  /** Runs all waiting clients, so that they notice the end. */
  void wakeAll() {
    Runnable client;
    while ((client = parked.poll()) != null) {
      client.run();
    }
  }

  /** How often {@link #tick} is needed. */
  long tickNanos() {
    return schedule.tickNanos();
  }
}
