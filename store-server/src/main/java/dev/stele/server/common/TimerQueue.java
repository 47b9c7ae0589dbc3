// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.util.Comparator;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Timers ordered by due time, with ties in scheduling order. Single-threaded.
 *
 * <p>Each timer stores its own sort key, so that a million timers take no more memory than a sorted
 * set.
 *
 * @param <T> the timer type
 */
public final class TimerQueue<T extends TimerQueue.Timer> {
  /** Compares by difference: a ticker's nanoseconds may overflow. */
  private static final Comparator<Timer> BY_DUE_TIME =
      (one, other) -> {
        long later = one.dueNanos - other.dueNanos;
        return later != 0 ? Long.signum(later) : Long.compare(one.sequence, other.sequence);
      };

  private final TreeSet<T> order = new TreeSet<>(BY_DUE_TIME);
  private long sequence;

  /** Something that becomes due. It is in one queue at a time. */
  public abstract static class Timer {
    private long dueNanos;
    private long sequence;
    private boolean scheduled;
  }

  /** Schedules {@code timer} for {@code nanos}, replacing any earlier schedule. */
  public void schedule(T timer, long nanos) {
    cancel(timer);
    Timer place = timer;
    place.dueNanos = nanos;
    place.sequence = sequence++;
    place.scheduled = true;
    order.add(timer);
  }

  /** Makes {@code timer} due at {@code nanos} if it is scheduled for later. */
  public void hasten(T timer, long nanos) {
    Timer place = timer;
    if (place.scheduled && place.dueNanos - nanos > 0) {
      schedule(timer, nanos);
    }
  }

  /** Removes {@code timer}, if it is scheduled. */
  public void cancel(T timer) {
    Timer place = timer;
    if (place.scheduled) {
      order.remove(timer);
      place.scheduled = false;
    }
  }

  /** Removes and returns the first timer that is due at {@code now}. */
  public Optional<T> pollDue(long now) {
    if (order.isEmpty()) {
      return Optional.empty();
    }
    T first = order.first();
    Timer place = first;
    if (place.dueNanos - now > 0) {
      return Optional.empty();
    }
    cancel(first);
    return Optional.of(first);
  }
}
