// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.lease.LeaseRequests.Turn;
import dev.stele.server.port.CommandLog.Origin;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * The callers that wait for leases. When a lease is free, only the caller that has waited longest
 * gets a turn. So a lease that changes hands costs one proposal, however many callers wait.
 *
 * <p>A turn lasts until the caller reports that it is done, or until the deadline of its call. The
 * queues are not in the log and end with the leadership. Callers then go to the next leader and
 * tell it how long they have waited, which restores their order. One thread changes the queues.
 */
final class LeaseWaitQueues {
  private static final Comparator<Waiter> BY_DEADLINE =
      (one, other) -> {
        long ahead = one.deadlineNanos() - other.deadlineNanos();
        return ahead != 0 ? Long.signum(ahead) : Long.compare(one.sequence(), other.sequence());
      };

  private final Map<String, WaitQueue> queues = new ConcurrentHashMap<>();

  /** All callers that wait or have a turn. */
  private final TreeSet<Waiter> byDeadline = new TreeSet<>(BY_DEADLINE);

  private final Predicate<String> isHeld;
  private final TermEffects effects;
  private long sequence;

  LeaseWaitQueues(Predicate<String> isHeld, TermEffects effects) {
    this.isHeld = isHeld;
    this.effects = effects;
  }

  /** {@code waiter} starts to wait. It may get its turn at once. */
  void join(Waiter waiter) {
    WaitQueue queue = queues.computeIfAbsent(waiter.name(), name -> new WaitQueue());
    if (queue.isTurnOf(waiter)) {
      // The call that got the turn may have been lost. Both belong to the same write, which is only
      // decided once.
      waiter.sequence(sequence++);
      byDeadline.add(waiter);
      give(queue, waiter);
      return;
    }
    queue
        .takeEarlierTry(waiter)
        .ifPresent(earlier -> {
          byDeadline.remove(earlier);
          waiter.succeed(earlier);
          effects.answer(earlier, new Turn.Replaced());
        });
    if (queue.length() >= LeaseRequests.MAX_WAITERS) {
      effects.answer(waiter, new Turn.Full());
      return;
    }
    waiter.sequence(sequence++);
    byDeadline.add(waiter);
    queue.add(waiter);
    advance(waiter.name(), queue);
  }

  /** {@code waiter} stops waiting. Does nothing if it no longer waits. */
  void leave(Waiter waiter) {
    WaitQueue queue = queues.get(waiter.name());
    if (queue != null && queue.take(waiter)) {
      byDeadline.remove(waiter);
      effects.answer(waiter, new Turn.Elsewhere());
      advance(waiter.name(), queue);
    }
  }

  /** Called when the lease {@code name} becomes free. */
  void freed(String name) {
    WaitQueue queue = queues.get(name);
    if (queue != null) {
      advance(name, queue);
    }
  }

  /**
   * Gives the next caller its turn behind the release that {@code origin} has queued. Only once per
   * token: each retry of a rejected release would end another caller's wait.
   */
  void releasing(LeaseRef lease, Origin origin) {
    WaitQueue queue = queues.get(lease.name());
    if (queue != null && !queue.isTaken() && queue.releasedToken != lease.token()) {
      queue.releasedToken = lease.token();
      queue.behind = Optional.of(origin);
      queue.takeFirst().ifPresent(first -> give(queue, first));
      advance(lease.name(), queue);
    }
  }

  /** Whether a caller that joins now gets its turn at once. */
  boolean isFree(String name) {
    return !queues.containsKey(name) && !isHeld.test(name);
  }

  /** Ends the waits and turns whose deadline has passed at {@code ticks}. */
  void scan(long ticks) {
    while (!byDeadline.isEmpty() && ticks - byDeadline.first().deadlineNanos() >= 0) {
      Waiter late = byDeadline.pollFirst();
      WaitQueue queue = queues.get(late.name());
      if (queue.take(late)) {
        effects.answer(late, new Turn.Late());
      } else {
        queue.end(late);
      }
      advance(late.name(), queue);
    }
  }

  /** Tells all callers to wait elsewhere. */
  void end() {
    for (WaitQueue queue : queues.values()) {
      for (Optional<Waiter> next = queue.takeFirst(); next.isPresent(); next = queue.takeFirst()) {
        effects.answer(next.get(), new Turn.Elsewhere());
      }
    }
    queues.clear();
    byDeadline.clear();
  }

  boolean isEmpty() {
    return byDeadline.isEmpty();
  }

  /** The number of callers that wait for {@code name}. Any thread. */
  int length(String name) {
    WaitQueue queue = queues.get(name);
    return queue == null ? 0 : queue.length();
  }

  private void advance(String name, WaitQueue queue) {
    while (!queue.isTaken() && !isHeld.test(name)) {
      Optional<Waiter> first = queue.takeFirst();
      if (first.isEmpty()) {
        break;
      }
      queue.behind = Optional.empty();
      give(queue, first.get());
    }
    if (queue.isIdle()) {
      queues.remove(name);
    }
  }

  /** Gives {@code waiter} its turn, if it still waits. It must still be in {@link #byDeadline}. */
  private void give(WaitQueue queue, Waiter waiter) {
    queue.begin(waiter);
    Runnable done = () -> effects.later(() -> done(queue, waiter));
    if (!effects.answer(waiter, new Turn.Yours(done, queue.behind))) {
      queue.end(waiter);
      byDeadline.remove(waiter);
    }
  }

  private void done(WaitQueue queue, Waiter waiter) {
    if (queue.end(waiter)) {
      byDeadline.remove(waiter);
      advance(waiter.name(), queue);
    }
  }

  /**
   * The callers that wait for one lease, and those that have a turn. One thread uses it; any thread
   * may read the length.
   */
  static final class WaitQueue {
    private static final Comparator<Waiter> BY_PLACE =
        (one, other) -> {
          long ahead = one.placeNanos() - other.placeNanos();
          return ahead != 0 ? Long.signum(ahead) : Long.compare(one.sequence(), other.sequence());
        };

    private final TreeSet<Waiter> waiting = new TreeSet<>(BY_PLACE);
    private final Map<Waiter.Write, Waiter> byWrite = new HashMap<>();

    /** The callers that have a turn. If there are several, they are attempts of the same write. */
    private final Set<Waiter> turn = new LinkedHashSet<>();

    /** See {@link Turn.Yours#behind}. It holds for all attempts that have the turn. */
    private Optional<Origin> behind = Optional.empty();

    private long releasedToken;
    private volatile int length;

    /** The number of waiting callers. Any thread. */
    int length() {
      return length;
    }

    boolean isIdle() {
      return waiting.isEmpty() && turn.isEmpty();
    }

    /** Whether a caller has a turn. */
    boolean isTaken() {
      return !turn.isEmpty();
    }

    /** Whether an earlier attempt of the same write as {@code waiter} has a turn. */
    boolean isTurnOf(Waiter waiter) {
      return waiter.write().isPresent()
          && turn.stream().anyMatch(one -> one.write().equals(waiter.write()));
    }

    /** Removes and returns the waiter for the same write as {@code waiter}. */
    Optional<Waiter> takeEarlierTry(Waiter waiter) {
      Optional<Waiter> earlier = waiter.write().map(byWrite::get);
      earlier.ifPresent(this::take);
      return earlier;
    }

    void add(Waiter waiter) {
      waiting.add(waiter);
      waiter.write().ifPresent(write -> byWrite.put(write, waiter));
      length = waiting.size();
    }

    /** Removes {@code waiter}. Returns whether it was waiting. */
    boolean take(Waiter waiter) {
      boolean waited = waiting.remove(waiter);
      if (waited) {
        waiter.write().ifPresent(byWrite::remove);
        length = waiting.size();
      }
      return waited;
    }

    /** Removes and returns the caller that has waited longest. */
    Optional<Waiter> takeFirst() {
      if (waiting.isEmpty()) {
        return Optional.empty();
      }
      Waiter first = waiting.first();
      take(first);
      return Optional.of(first);
    }

    /** Starts the turn of {@code waiter}. */
    void begin(Waiter waiter) {
      turn.add(waiter);
    }

    /** Ends the turn of {@code waiter}. Returns whether it had one. */
    boolean end(Waiter waiter) {
      return turn.remove(waiter);
    }
  }
}
