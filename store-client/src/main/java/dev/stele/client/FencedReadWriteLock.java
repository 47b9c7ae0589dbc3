// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.concurrent.locks.ReadWriteLock;

/**
 * A lock that any number of readers, or one writer, of all clients hold at a time. Both of its
 * locks are {@link FencedLock}s, which describes loss, outages, interrupts and closing.
 *
 * <pre>{@code
 * try (FencedLock.Hold hold = store.readWriteLock("catalog").writeLock().hold()) {
 *   Calls.await(hold.facts().put(key, body)); // rejected once the lock is lost
 * }
 * }</pre>
 *
 * <p><b>Order.</b> Callers enter in the order in which the store receives them. A reader waits
 * behind a waiting writer, even in {@code tryLock}, which then returns false. Each holder and each
 * waiter has a lease of its own. A waiter whose lease is lost in an outage queues again at the end.
 * So in a burst, a timed {@code tryLock} can take longer: it does not throw while the store
 * responds to the others.
 *
 * <p><b>Reentrancy.</b> Both locks are reentrant. A writer can take the read lock ahead of all
 * waiters, and downgrades by then unlocking the write lock. A reader cannot upgrade: on the write
 * lock, {@code tryLock} returns false at once, and the other methods throw {@link
 * IllegalMonitorStateException} instead of waiting forever.
 *
 * <p><b>Fencing.</b> Writes through a hold's {@code facts()} succeed only while that hold lasts. A
 * writer's token is greater than those of all earlier holders, and less than those of all later
 * ones. Concurrent readers have different tokens, in any order. So another system should reject a
 * writer whose token is below the highest that it has seen, and a reader whose token is below the
 * highest writer's. A read lock that is taken under the write lock has the writer's token, and so
 * has its lease. Only that lease's {@link LeaseHandle#ref}, which identifies it to the store, has
 * another.
 *
 * <p>The lock is independent of the {@link StoreClient#lock(String) lock} and the semaphore of the
 * same name. Its leases begin with {@code NAME/~rw/}, and callers must be allowed to read and write
 * them. Each waiter uses a watch, so 10,000 threads of one client can wait at a time.
 *
 * <p>Thread-safe. All objects of one client and name are equal, and are the same lock.
 */
public interface FencedReadWriteLock extends ReadWriteLock {
  /** The name that was passed to {@link StoreClient#readWriteLock(String)}. */
  String name();

  /** The shared lock. */
  @Override
  FencedLock readLock();

  /** The exclusive lock. */
  @Override
  FencedLock writeLock();
}
