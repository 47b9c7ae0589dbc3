// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import dev.stele.server.common.FairQueue;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
 * <p>Waiting callers take turns. Whatever fits may overtake the waiter whose turn it is, so that a
 * large one delays no small one. In a lane for large messages, the overtakers together hold at most
 * a fifth, so that the waiter does not starve.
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

  private final FairQueue<String, Waiter> waiting = new FairQueue<>();

  /** The waiter whose turn it is, as of the last change of the waiters. */
  private @Nullable Waiter next;

  /** Whether to look for waiters that can overtake. That is too slow for every release. */
  private boolean searchIsDue;

  private long overtakingBytes;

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

  private boolean isLarge() {
    return this == pool.requests || this == pool.responses;
  }

  /** Whether there is capacity, regardless of the waiters. */
  boolean fits(String caller, Purpose purpose, long bytes) {
    long most = capacity.getAsLong();
    long free = Math.min(most - used, ceiling - pool.counted()) - bytes;
    if (isLarge() && free < Math.min(2 * bytes, most / 5)) {
      // Slow clients with messages of one size leave room for smaller ones.
      return false;
    }
    int times =
        switch (purpose) {
          case CALL -> TIMES_FREE_FOR_CALLS;
          case STREAM -> TIMES_FREE_FOR_STREAMS;
          default -> TIMES_FREE;
        };
    long total = held(caller) + bytes;
    return total <= times * free
        || (this == pool.small && total <= LIGHT_BYTES && pool.counted() + bytes <= pool.limit);
  }

  /** Whether a reservation may be granted now, ahead of any waiters. */
  boolean admits(String caller, Purpose purpose, long bytes) {
    return (!isOvertaking() || overtakingBytes + bytes <= capacity.getAsLong() / 5)
        && fits(caller, purpose, bytes);
  }

  /** Whether a reservation that is granted now counts as overtaking. */
  boolean isOvertaking() {
    return next != null && isLarge();
  }

  void addOvertaking(long bytes) {
    overtakingBytes += bytes;
    searchIsDue |= bytes < 0;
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
    waiting.add(waiter.caller(), waiter);
    chooseNext();
  }

  /** Removes and returns the waiter whose turn it is, if its reservation fits now. */
  @Nullable Waiter pollInTurn() {
    return next != null && fits(next.caller(), next.purpose(), next.bytes()) ? take(next) : null;
  }

  /** Removes and returns a waiter that may overtake. */
  @Nullable Waiter pollOvertaking() {
    Waiter found =
        searchIsDue ? waiting.peek(it -> admits(it.caller(), it.purpose(), it.bytes())) : null;
    searchIsDue = found != null;
    return found == null ? null : take(found);
  }

  private Waiter take(Waiter waiter) {
    waiting.take(waiter.caller());
    chooseNext();
    return waiter;
  }

  /** Moves the waiters that {@code isOver} selects to {@code removed}. Returns how many remain. */
  int expire(Predicate<Waiter> isOver, List<Waiter> removed) {
    waiting.removeIf(waiter -> isOver.test(waiter) && removed.add(waiter));
    chooseNext();
    searchIsDue = true;
    return waiting.size();
  }

  private void chooseNext() {
    // A request that would not fit even into the empty lane must not hold back the others.
    long largest = pool.largestFitting();
    next = waiting.peek(waiter -> waiter.bytes() <= largest);
  }

  void addUsage(Map<String, Long> byCaller) {
    shares.forEach((caller, share) -> byCaller.merge(caller, share.bytes, Long::sum));
  }
}
