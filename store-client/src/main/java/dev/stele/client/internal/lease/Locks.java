// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.Facts;
import dev.stele.client.FencedLock;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseState;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.RefusedException;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.concurrent.CallbackExecutor;
import dev.stele.client.internal.concurrent.Scheduler;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** The locks that a client's threads hold or wait for. Other locks have no state. Thread-safe. */
public final class Locks {
  final DefaultLeases leases;
  final Facts facts;
  final Scheduler time;
  final BackgroundSteps steps;
  private final Map<String, InUse> inUse = new ConcurrentHashMap<>();

  /** When the store last responded to a caller with a {@link Ticket}. */
  volatile @Nullable Long respondedNanos;

  /** One thread's lease, and how often it has locked it. Only that thread changes it. */
  static final class Ownership {
    final LeaseHandle lease;
    int count = 1;

    /** Whether the thread was told that it does not hold the lock, and so may never unlock it. */
    boolean knowsLoss;

    Ownership(LeaseHandle lease) {
      this.lease = lease;
    }

    boolean isLost() {
      return lease.state() == LeaseState.LOST;
    }
  }

  /** The threads that use one lock. */
  static final class InUse {
    private static final int ARRIVING_AT_ONCE = 32;

    /** What the log calls a wait for this lock. */
    private final String step;

    private final Queue<CompletableFuture<?>> arrivals = new ArrayDeque<>(0);

    /** Admits the longest waiter to the store's queue, so that many waiters cost one request. */
    final Semaphore turn = new Semaphore(1, true);

    /** Admits one waiter whose turn never came, so that the others can use its response. */
    final Semaphore lastAttempt = new Semaphore(1, true);

    /** When the store last responded that the lock is held, by this client or another. */
    volatile @Nullable Long seenHeldNanos;

    /**
     * The holder, and the threads that have lost the lock but not unlocked it. Its updates also
     * make one holder's writes to memory visible to the next.
     */
    private final Map<Thread, Ownership> owners = new HashMap<>();

    private int users;

    InUse(String step) {
      this.step = step;
    }

    /**
     * Paces callers with tickets, since a whole burst at once would make each read all the others.
     * Returns the earlier arrival that this one must wait for, if any.
     */
    synchronized @Nullable CompletableFuture<?> arrive(CompletableFuture<?> arrival) {
      arrivals.add(arrival);
      return arrivals.size() > ARRIVING_AT_ONCE ? arrivals.remove() : null;
    }

    synchronized void own(LeaseHandle lease) {
      owners.put(Thread.currentThread(), new Ownership(lease));
    }

    private synchronized @Nullable Ownership owned() {
      return owners.get(Thread.currentThread());
    }

    private synchronized void disown() {
      owners.remove(Thread.currentThread());
    }

    synchronized boolean isHeld() {
      return owners.values().stream().anyMatch(owner -> !owner.isLost());
    }
  }

  /** The locks of one client. */
  public Locks(DefaultLeases leases, Facts facts, Scheduler time) {
    this.leases = leases;
    this.facts = facts;
    this.time = time;
    this.steps = new BackgroundSteps("the client", time);
  }

  /** See {@link dev.stele.client.StoreClient#lock(String, Duration)}. */
  public FencedLock lock(String name, Duration ttl) {
    return new DefaultFencedLock(this, name, ttl);
  }

  /** Logs, once per lock, that its waiters cannot reach the store. */
  public void reportOutage(Throwable cause) {
    inUse.forEach((lease, lock) -> {
      if (lock.turn.availablePermits() == 0) {
        steps.failed(lock.step, cause);
        if (!inUse.containsKey(lease)) {
          steps.forget(lock.step);
        }
      }
    });
  }

  /**
   * Prepares this thread to wait for a lock. Close the result when the wait is over.
   *
   * @throws IllegalStateException if the wait could never end
   */
  static CallbackExecutor.Bypass beginWait(Object lock) {
    if (CallbackExecutor.isInDirectCallback()) {
      throw new IllegalStateException(
          "cannot acquire the "
              + lock
              + " in this callback: with a direct callbackExecutor, it runs on a thread that"
              + " requests need. Use another executor, or leases().acquire, which does not block");
    }
    return new CallbackExecutor.Bypass();
  }

  /** Counts this thread as a user of the lock, until it calls {@link #leave}. */
  InUse enter(String lease, String step) {
    return inUse.compute(
        lease,
        (key, known) -> {
          InUse lock = known == null ? new InUse(step) : known;
          lock.users++;
          return lock;
        });
  }

  void leave(String lease) {
    inUse.computeIfPresent(
        lease,
        (key, lock) -> {
          lock.disown();
          if (--lock.users > 0) {
            return lock;
          }
          steps.forget(lock.step);
          return null;
        });
  }

  /** Null unless this thread has locked the lock. */
  @Nullable Ownership owned(String lease) {
    InUse lock = inUse.get(lease);
    return lock == null ? null : lock.owned();
  }

  /**
   * Releases a lease, and retries until the store decides: after an outage it would otherwise last
   * another TTL. Returns the first attempt, because a retry cannot tell a loss from its own
   * success.
   */
  CompletableFuture<?> release(LeaseHandle lease) {
    try (CallbackExecutor.Bypass unusedScope = new CallbackExecutor.Bypass()) {
      CompletableFuture<?> answer = lease.release();
      AtomicBoolean first = new AtomicBoolean(true);
      CompletableFuture<?> unused =
          steps.retry(
              "release the lock " + lease.name(),
              () -> first.getAndSet(false) ? lease.release() : leases.release(lease.ref()),
              failure ->
                  leases.isClosed()
                      || (failure instanceof RefusedException
                          && !(failure instanceof LimitExceededException)));
      return answer;
    }
  }
}
