// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.error.LockLostException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.lease.LockNames;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A reentrant lock that one thread of all clients holds at a time, with a fencing token. Waiters
 * are served in order of arrival.
 *
 * <pre>{@code
 * try (FencedLock.Hold hold = store.lock("orders/42").hold()) {
 *   Calls.await(hold.facts().put(key, body)); // rejected once the lock is lost
 * }
 * }</pre>
 *
 * <p>The lock is a lease, which the client renews. It is <em>lost</em> if renewals fail for its
 * TTL. Any other thread can then acquire it, even one of this process, so fence writes with {@link
 * #facts} or {@link #token}. A thread that has lost the lock should still unlock it. Its attempts
 * to lock it throw {@link LockLostException} until then, or until {@link #isHeldByCurrentThread}
 * has returned false.
 *
 * <p>Every method that acquires the lock throws a {@link dev.stele.client.error.SteleException} if
 * waiting cannot help: the client is closed or lacks permission, a quota is reached, or the store
 * was restored.
 *
 * <p>Thread-safe. All objects of one client and name are equal, and are the same lock.
 *
 * <p>As with {@link java.util.concurrent.locks.ReentrantLock}, the holder is a thread. The client's
 * waits, including {@link Calls#await}, run no other task on it. But {@code join} or {@code get} on
 * another future may, and that task would reenter the lock. For work that continues in other
 * threads or stages, use {@link Leases#acquire}.
 *
 * <p>The client uses memory only for locks that are held or awaited. Waiting does not pin a virtual
 * thread.
 *
 * <p>Among one client's threads the order of waiters is exact; between clients, a waiter can be
 * overtaken while its request is in transit. A {@code tryLock} with no time left takes a free lock
 * ahead of the queue. A request that is delayed beyond the client's request timeout can still be
 * granted. Nobody then owns the lock, and it is free after its TTL. A client's first request also
 * connects, so a short {@code tryLock} can throw while the JVM starts.
 *
 * <p>Closing the client leaves held locks to expire, because their holders may still run; {@code
 * releaseOnClose} releases them. A thread that ends without unlocking keeps its lock until the
 * client is closed.
 */
public interface FencedLock extends Lock {
  /** The TTL of {@link StoreClient#lock(String)}. */
  Duration DEFAULT_TTL = Duration.ofSeconds(10);

  /**
   * Returns the name of a lock's lease. A valid lease name stays as it is, unless it ends with
   * {@code ~} and 64 hexadecimal digits. Any other name becomes its readable start, {@code ~} and
   * its SHA-256 hash. Distinct names therefore have distinct leases.
   *
   * <p>The readable start is the name's first 415 bytes, with {@code _} for each invalid character.
   * The hash is that of the name in UTF-16BE. For example, {@code /locks/a} becomes {@code
   * _locks/a~HASH}.
   *
   * @throws IllegalArgumentException if the name is empty
   */
  static String leaseName(String name) {
    return LockNames.leaseName(name);
  }

  /** The name that was passed to {@link StoreClient#lock(String)}. */
  String name();

  /** Waits for the lock, through interrupts and through outages of the store. */
  @Override
  void lock();

  /** Waits for the lock, through outages of the store. */
  @Override
  void lockInterruptibly() throws InterruptedException;

  /**
   * Acquires the lock if it is free, possibly ahead of waiters.
   *
   * @return false only if another thread holds it
   * @throws UnavailableException if the store does not respond within the client's request timeout
   */
  @Override
  boolean tryLock();

  /**
   * Waits for the lock for up to this time. A grant that arrives within the client's request
   * timeout after that is released; a later one expires after the TTL.
   *
   * @return false only if another thread holds it
   * @throws UnavailableException if the store has not responded 0.4 s after that time, or 1 s after
   *     the call, whichever is later
   */
  @Override
  boolean tryLock(long time, TimeUnit unit) throws InterruptedException;

  /**
   * Decrements the hold count, and releases the lease at zero. It waits up to 3 s for the store,
   * even on an interrupted thread, and then retries in the background. It never frees a successor's
   * lock.
   *
   * @throws LockLostException if the lock was lost. The hold count is still decremented
   * @throws IllegalMonitorStateException if this thread has not locked it
   */
  @Override
  void unlock();

  /** Like {@link #lockInterruptibly}, for a try-with-resources statement. */
  Hold hold() throws InterruptedException;

  /**
   * This thread's fencing token. It increases with each holder, and stays the same on reentry.
   *
   * @throws LockLostException if the lock was lost
   * @throws IllegalMonitorStateException if this thread has not locked it
   */
  long token();

  /**
   * Returns a view whose writes fail with {@link dev.stele.client.error.FencedException} once this
   * thread has lost or released the lock. Any thread can use the view.
   *
   * @throws IllegalMonitorStateException if this thread has not locked it
   */
  Facts facts();

  /**
   * This thread's lease, even if it is lost. {@link LeaseHandle#lost} reports a loss or the
   * release.
   *
   * @throws IllegalMonitorStateException if this thread has not locked it
   */
  LeaseHandle lease();

  /**
   * Whether this thread has locked it and has not lost it. Sends no request. Once this has returned
   * false, the thread's next acquisition discards its lost holds.
   */
  boolean isHeldByCurrentThread();

  /** How often this thread must still call {@link #unlock}, even after a loss. */
  int holdCount();

  /** Not supported: throws {@link UnsupportedOperationException}. */
  @Override
  Condition newCondition();

  /** One acquisition. Any thread can read it, but only the thread that made it can close it. */
  interface Hold extends AutoCloseable {
    /** The fencing token, even after a loss. */
    default long token() {
      return lease().token();
    }

    /** See {@link FencedLock#facts}. */
    Facts facts();

    /** See {@link FencedLock#lease}. */
    LeaseHandle lease();

    /** Calls {@link FencedLock#unlock}. Further calls have no effect. */
    @Override
    void close();
  }
}
