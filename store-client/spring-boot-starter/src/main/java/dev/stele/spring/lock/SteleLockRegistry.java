// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import dev.stele.client.FencedLock;
import dev.stele.client.LeaseState;
import dev.stele.client.StoreClient;
import dev.stele.client.error.LockLostException;
import dev.stele.client.error.SteleException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.dao.CannotAcquireLockException;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * A lock registry for Spring Integration. The lock of a key is the {@link FencedLock} named {@code
 * prefix + key}. It renews itself, and takes memory only while it is in use. Thread-safe.
 *
 * <p>A TTL that is passed to a {@link DistributedLock} replaces the registry's for that
 * acquisition. It limits how long the lock outlives a crashed holder, not how long a running one
 * can hold it. A reentrant call keeps the TTL of the first acquisition.
 *
 * <p>{@code LockRegistryLeaderInitiator} checks its leadership by reentering its lock with a timed
 * {@code tryLock}. That call therefore throws {@link CannotAcquireLockException} in the last third
 * of the TTL, so that a leader that is cut off steps down before another can be elected.
 */
public final class SteleLockRegistry implements LockRegistry<DistributedLock>, DisposableBean {
  private static final Logger LOG = LoggerFactory.getLogger(SteleLockRegistry.class);

  private final HeldLocks held = new HeldLocks();
  private final RestoreLog restores = new RestoreLog(LOG);
  private final StoreClient store;
  private final String prefix;
  private final Duration ttl;

  /**
   * Creates a registry without contacting the store.
   *
   * @param prefix the start of each lock's name, such as {@code locks/}; may be empty
   * @param ttl how long a lock outlives a crashed holder
   * @throws IllegalArgumentException unless the TTL is between 500 ms and 24 h
   */
  public SteleLockRegistry(StoreClient store, String prefix, Duration ttl) {
    this.store = store;
    this.prefix = Objects.requireNonNull(prefix, "prefix");
    this.ttl = ttl;
    // Rejects an invalid TTL at startup.
    Lock unused = store.lock("any", ttl);
  }

  /**
   * Returns the lock of a key, without acquiring it.
   *
   * @throws IllegalArgumentException if the key is not a string: the text of another object may
   *     differ between processes
   */
  @Override
  public DistributedLock obtain(Object lockKey) {
    if (!(Objects.requireNonNull(lockKey, "lockKey") instanceof String key)) {
      throw new IllegalArgumentException(
          "the lock key must be a String, but is a " + lockKey.getClass().getName());
    }
    return new RegistryLock(store.lock(prefix + key, ttl));
  }

  /** Waits up to 3 s for holders to unlock, before Spring closes the client. */
  @Override
  public void destroy() {
    held.awaitNone();
  }

  private interface Attempt<E extends Exception> {
    boolean acquires() throws E;
  }

  private final class RegistryLock implements DistributedLock {
    private final FencedLock lock;
    private volatile boolean failing;

    RegistryLock(FencedLock lock) {
      this.lock = lock;
    }

    @Override
    public void lock() {
      lockUninterruptibly(lock);
    }

    @Override
    public void lock(Duration ownTtl) {
      lockUninterruptibly(store.lock(lock.name(), ownTtl));
    }

    private void lockUninterruptibly(FencedLock withTtl) {
      acquire(() -> {
        withTtl.lock();
        return true;
      });
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
      acquire(() -> {
        lock.lockInterruptibly();
        return true;
      });
    }

    @Override
    public boolean tryLock() {
      return acquire(lock::tryLock);
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
      return tryLockWithin(lock, unit.toNanos(time));
    }

    @Override
    public boolean tryLock(Duration waitTime, Duration ownTtl) throws InterruptedException {
      return tryLockWithin(store.lock(lock.name(), ownTtl), TimeUnit.NANOSECONDS.convert(waitTime));
    }

    private boolean tryLockWithin(FencedLock withTtl, long nanos) throws InterruptedException {
      try {
        if (isInDoubt()) {
          throw new CannotAcquireLockException(
              "the " + lock + " was not renewed for two thirds of its TTL, and is about to expire");
        }
        boolean acquired = acquire(() -> withTtl.tryLock(nanos, TimeUnit.NANOSECONDS));
        failing = false;
        return acquired;
      } catch (SteleException | LockLostException | CannotAcquireLockException e) {
        // The leader initiator retries forever, and logs only at the debug level.
        if (!failing) {
          LOG.warn("cannot acquire the {}: {}", lock, e.getMessage());
        }
        failing = true;
        throw e;
      }
    }

    private <E extends Exception> boolean acquire(Attempt<E> attempt) throws E {
      boolean acquired;
      try {
        acquired = attempt.acquires();
      } catch (SteleException e) {
        restores.failed(e);
        throw e;
      }
      restores.succeeded();
      if (acquired && lock.holdCount() == 1) {
        held.locked();
      }
      return acquired;
    }

    @Override
    public void unlock() {
      if (lock.holdCount() != 1) {
        lock.unlock();
        return;
      }
      try {
        release();
      } finally {
        held.unlocked();
      }
    }

    @SuppressWarnings("FutureReturnValueIgnored") // the TTL ends it if the release does not
    private void release() {
      if (!isInDoubt()) {
        lock.unlock();
        return;
      }
      // The initiator announces its revocation after this call, so do not wait for the store.
      lock.lease().release();
      try {
        lock.unlock();
      } catch (LockLostException expected) {
        // It reports the release above.
      }
    }

    private boolean isInDoubt() {
      return lock.holdCount() > 0 && lock.lease().state() == LeaseState.IN_DOUBT;
    }

    @Override
    public Condition newCondition() {
      return lock.newCondition();
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof RegistryLock that && lock.equals(that.lock);
    }

    @Override
    public int hashCode() {
      return lock.hashCode();
    }
  }
}
