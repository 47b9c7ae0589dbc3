// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.LockLostException;
import dev.stele.client.error.UnavailableException;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * A fixed number of permits that all clients share. Loss, outages, interrupts and closing are as
 * for a {@link FencedLock}.
 *
 * <pre>{@code
 * try (FencedSemaphore.Permit permit = store.semaphore("exports", 5).acquire()) {
 *   Calls.await(permit.facts().put(key, body)); // rejected once the permit is lost
 * }
 * }</pre>
 *
 * <p><b>Order.</b> Callers get permits in the order in which the store receives them. Each holder
 * and each waiter has a lease of its own. A waiter whose lease is lost in an outage queues again at
 * the end. A permit belongs to no thread, so each acquisition takes another one.
 *
 * <p><b>Size.</b> An acquisition throws {@link InvalidRequestException} if the semaphore is in use
 * with another number of permits. Later callers wait until that one has left, and a try takes up to
 * 1 s longer for this. An unused semaphore has no state, and so can have any size.
 *
 * <p><b>Fencing.</b> Writes through a permit's {@link Permit#facts} succeed only while that permit
 * is held. Tokens are unique, and increase in order of arrival. Holders overlap, so a higher token
 * does not mean that a lower one is lost: another system must not reject the lower one.
 *
 * <p>The semaphore is independent of the locks of the same name. Its leases begin with {@code
 * NAME/~permits/}, and callers must be allowed to read and write them. Each waiter uses a watch, so
 * 10,000 threads of one client can wait at a time.
 *
 * <p>Thread-safe.
 */
public interface FencedSemaphore {
  /** The name that was passed to {@link StoreClient#semaphore(String, int)}. */
  String name();

  /** The number of permits, whether they are free or not. */
  int permits();

  /** Waits for a permit, through outages of the store. */
  Permit acquire() throws InterruptedException;

  /** Waits for a permit, through interrupts and through outages of the store. */
  Permit acquireUninterruptibly();

  /**
   * Takes a permit if one is free.
   *
   * @return empty only if earlier callers hold, wait or try for all permits, or one of another size
   *     does not leave
   * @throws UnavailableException as {@link FencedLock#tryLock()} does
   */
  Optional<Permit> tryAcquire();

  /**
   * Waits for a permit for up to this time.
   *
   * @return empty only if earlier callers hold, wait or try for all permits, or one of another size
   *     does not leave
   * @throws UnavailableException as {@link FencedLock#tryLock(long, TimeUnit)} does, but not while
   *     the store responds to a burst of such calls, which then take longer
   */
  Optional<Permit> tryAcquire(long time, TimeUnit unit) throws InterruptedException;

  /** One permit. Any thread can use and close it. */
  interface Permit extends AutoCloseable {
    /** The fencing token, even after a loss. */
    default long token() {
      return lease().token();
    }

    /**
     * Returns a view whose writes fail with {@link dev.stele.client.error.FencedException} once the
     * permit is lost or released.
     */
    Facts facts();

    /** The permit's lease. Its status shows whether the permit is still held. */
    LeaseHandle lease();

    /**
     * Releases the permit, as {@link FencedLock#unlock} does. Further calls have no effect.
     *
     * @throws LockLostException if the permit was lost
     */
    @Override
    void close();
  }
}
