// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link Pool} for one class of reservations, shared fairly between callers.
 *
 * <p>A caller may hold at most a multiple of what is still free. Callers that want more than there
 * is therefore converge on equal shares, and some capacity always remains for a new one (Choudhury
 * and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
 *
 * <p>Guarded by the budget's lock.
 */
final class Lane {
  /** A single caller gets four fifths of a lane. */
  private static final int TIMES_FREE = 4;

  /** New calls stop earlier, so that the admitted ones can still get their messages. */
  private static final int TIMES_FREE_FOR_CALLS = 2;

  /** A caller with all its watches can still open a stream for other work. */
  private static final int TIMES_FREE_FOR_STREAMS = 8;

  /** A caller with no more than one small call may use the last of the pool. */
  private static final int LIGHT_BYTES = 8 << 10;

  final Pool pool;
  private final long ceiling;
  private final LongSupplier capacity;

  /** Only callers that hold something. */
  private final Map<String, Share> shares = new HashMap<>();

  /** By caller, in the order in which they were last served. */
  private final Map<String, Queue<Waiter>> waiting = new LinkedHashMap<>();

  /** The first waiter of the caller that holds least, as of the last change of the waiters. */
  private @Nullable Waiter next;

  long used;

  /** What one caller holds of a lane. */
  static final class Share {
    final Lane lane;
    final String caller;
    long bytes;
    int reservations;

    Share(Lane lane, String caller) {
      this.lane = lane;
      this.caller = caller;
    }
  }

  /**
   * @param ceiling the lane admits nothing that fills the pool beyond this
   * @param capacity the most that the lane may hold now
   */
  Lane(Pool pool, long ceiling, LongSupplier capacity) {
    this.pool = pool;
    this.ceiling = ceiling;
    this.capacity = capacity;
  }

  private long held(String caller) {
    Share share = shares.get(caller);
    return share == null ? 0 : share.bytes;
  }

  boolean fits(String caller, Purpose purpose, long bytes) {
    long free = Math.min(capacity.getAsLong() - used, ceiling - pool.used) - bytes;
    int times =
        switch (purpose) {
          case CALL -> TIMES_FREE_FOR_CALLS;
          case STREAM -> TIMES_FREE_FOR_STREAMS;
          default -> TIMES_FREE;
        };
    long total = held(caller) + bytes;
    return total <= times * free
        || (this == pool.small && total <= LIGHT_BYTES && pool.used + bytes <= pool.limit);
  }

  /** Whether a waiter must be served before {@code caller}. Otherwise large requests starve. */
  boolean hasWaiterBefore(String caller) {
    return next != null && held(next.caller()) <= held(caller);
  }

  boolean hasWaiters() {
    return !waiting.isEmpty();
  }

  boolean isNearlyFull() {
    return used > capacity.getAsLong() / 2;
  }

  Share open(String caller) {
    Share share = shares.get(caller);
    if (share == null) {
      share = new Share(this, caller);
      shares.put(caller, share);
    }
    share.reservations++;
    return share;
  }

  void close(Share share) {
    if (--share.reservations == 0) {
      shares.remove(share.caller);
    }
  }

  void enqueue(Waiter waiter) {
    waiting.computeIfAbsent(waiter.caller(), caller -> new ArrayDeque<>(2)).add(waiter);
    chooseNext();
  }

  /** Removes and returns the next waiter if its reservation fits now. */
  @Nullable Waiter pollGranted() {
    Waiter first = next;
    if (first == null || !fits(first.caller(), first.purpose(), first.bytes())) {
      return null;
    }
    Queue<Waiter> own = waiting.remove(first.caller());
    own.remove(first);
    if (!own.isEmpty()) {
      waiting.put(first.caller(), own);
    }
    chooseNext();
    return first;
  }

  /** Moves the waiters that {@code isOver} selects to {@code removed}. Returns how many remain. */
  int expire(Predicate<Waiter> isOver, List<Waiter> removed) {
    int remaining = 0;
    for (Queue<Waiter> own : waiting.values()) {
      own.removeIf(waiter -> isOver.test(waiter) && removed.add(waiter));
      remaining += own.size();
    }
    waiting.values().removeIf(Queue::isEmpty);
    chooseNext();
    return remaining;
  }

  private void chooseNext() {
    // A request that would not fit even into the empty lane must not block the others.
    long others = pool.connections.used + pool.lasting.used;
    long largest = Math.min(capacity.getAsLong(), ceiling - others) * TIMES_FREE / (TIMES_FREE + 1);
    long least = Long.MAX_VALUE;
    next = null;
    for (Queue<Waiter> own : waiting.values()) {
      Waiter first = own.element();
      long held = held(first.caller());
      if (held < least && first.bytes() <= largest) {
        least = held;
        next = first;
      }
      if (least == 0) {
        return;
      }
    }
  }

  void addUsage(Map<String, Long> byCaller) {
    shares.forEach((caller, share) -> byCaller.merge(caller, share.bytes, Long::sum));
  }
}
