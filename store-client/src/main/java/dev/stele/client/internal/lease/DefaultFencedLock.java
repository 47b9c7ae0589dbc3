// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.Facts;
import dev.stele.client.FencedLock;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseStatus;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LockLostException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.PendingReleases;
import dev.stele.client.internal.concurrent.BoundedWait;
import dev.stele.client.internal.concurrent.CallbackExecutor;
import dev.stele.client.internal.lease.Locks.Ownership;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;

/** A view of one lock, whose state is in {@link Locks}. Immutable. */
class DefaultFencedLock implements FencedLock {
  private static final Duration MIN_TTL = Duration.ofMillis(500);
  private static final Duration MAX_TTL = Duration.ofHours(24);

  private final Locks locks;
  private final String name;
  private final String leaseName;
  private final LeaseOptions options;

  DefaultFencedLock(Locks locks, String name, Duration ttl) {
    this(locks, name, LockNames.leaseName(name), options(ttl));
  }

  /** A lock whose state in {@link Locks} has the key {@code leaseName}. */
  DefaultFencedLock(Locks locks, String name, String leaseName, LeaseOptions options) {
    this.locks = locks;
    this.name = name;
    this.leaseName = leaseName;
    this.options = options;
  }

  static LeaseOptions options(Duration ttl) {
    if (Objects.requireNonNull(ttl, "ttl").compareTo(MIN_TTL) < 0 || ttl.compareTo(MAX_TTL) > 0) {
      throw new IllegalArgumentException("ttl must be between 500 ms and 24 h, but is " + ttl);
    }
    return LeaseOptions.ttl(ttl);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public void lock() {
    acquireUninterruptibly(LockWait.FOREVER);
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    acquire(LockWait.FOREVER, true);
  }

  @Override
  public boolean tryLock() {
    return acquireUninterruptibly(0);
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    return acquire(Objects.requireNonNull(unit, "unit").toNanos(time), true);
  }

  private boolean acquireUninterruptibly(long waitNanos) {
    try {
      return acquire(waitNanos, false);
    } catch (InterruptedException e) {
      throw new AssertionError("an uninterruptible wait was interrupted", e);
    }
  }

  private boolean acquire(long waitNanos, boolean interruptible) throws InterruptedException {
    if (interruptible && Thread.interrupted()) {
      throw new InterruptedException();
    }
    Ownership own = locks.owned(leaseName);
    if (own != null && own.knowsLoss) {
      leave(own.lease, own.lease.status());
      own = null;
    }
    if (own == null) {
      try (CallbackExecutor.Bypass unused = Locks.beginWait(this)) {
        return acquireFirst(
            new LockWait(locks, this, leaseName, options, waitNanos, interruptible));
      }
    }
    // A new lease would hide the gap from the outer critical section.
    checkNotLost(this, own.lease, own.lease.status());
    own.count = Math.incrementExact(own.count);
    return true;
  }

  /** Acquires the lock for a thread that does not hold it. */
  boolean acquireFirst(LockWait wait) throws InterruptedException {
    return wait.acquire();
  }

  @Override
  public void unlock() {
    Ownership own = own();
    LeaseStatus status = own.lease.status();
    if (--own.count == 0) {
      leave(own.lease, status);
    }
    checkNotLost(this, own.lease, status);
  }

  private void leave(LeaseHandle lease, LeaseStatus status) {
    locks.leave(leaseName);
    release(locks, this, lease, status);
  }

  /** Ends a hold of {@code what}, whose lease had this status. */
  static void release(Locks locks, Object what, LeaseHandle lease, LeaseStatus status) {
    if (status.loss().isEmpty()) {
      awaitRelease(locks, what, lease);
    } else if (status.loss().get() == LeaseLoss.EXPIRED) {
      // The store may still have it. The token protects a successor.
      CompletableFuture<?> unused = locks.release(lease);
    }
  }

  /** Waits, so that the lock is free when unlock returns, and so that a revocation is reported. */
  private static void awaitRelease(Locks locks, Object what, LeaseHandle lease) {
    CompletableFuture<Optional<Throwable>> failure =
        locks.release(lease).handle((change, thrown) -> Optional.ofNullable(thrown));
    try (BoundedWait wait = new BoundedWait(PendingReleases.WAIT.toNanos())) {
      while (!failure.isDone() && wait.leftNanos() > 0) {
        wait.step(failure, Long.MAX_VALUE);
      }
    }
    Throwable cause = failure.getNow(Optional.empty()).map(ApplicationCode::unwrap).orElse(null);
    if (cause instanceof FencedException || cause instanceof WrongEpochException) {
      throw lost(what, lease, LeaseLoss.FENCED, String.valueOf(cause.getMessage()));
    }
  }

  @Override
  public Hold hold() throws InterruptedException {
    lockInterruptibly();
    return new DefaultHold(own());
  }

  @Override
  public long token() {
    LeaseHandle lease = lease();
    checkNotLost(this, lease, lease.status());
    return lease.token();
  }

  @Override
  public Facts facts() {
    return locks.facts.guardedBy(lease());
  }

  @Override
  public LeaseHandle lease() {
    return own().lease;
  }

  @Override
  public boolean isHeldByCurrentThread() {
    Ownership own = locks.owned(leaseName);
    if (own == null) {
      return false;
    }
    own.knowsLoss = own.isLost();
    return !own.knowsLoss;
  }

  @Override
  public int holdCount() {
    Ownership own = locks.owned(leaseName);
    return own == null ? 0 : own.count;
  }

  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("a FencedLock has no conditions: watch a fact instead");
  }

  private Ownership own() {
    Ownership own = locks.owned(leaseName);
    if (own == null) {
      throw new IllegalMonitorStateException("this thread does not hold the " + this);
    }
    return own;
  }

  static void checkNotLost(Object what, LeaseHandle lease, LeaseStatus status) {
    if (status.loss().isPresent()) {
      throw lost(what, lease, status.loss().get(), status.detail());
    }
  }

  static LockLostException lost(Object what, LeaseHandle lease, LeaseLoss loss, String detail) {
    String why = detail.isEmpty() ? loss.name() : loss + ": " + detail;
    return new LockLostException(
        "the " + what + " with token " + lease.token() + " is lost: " + why);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof DefaultFencedLock that
        && locks.equals(that.locks)
        && leaseName.equals(that.leaseName);
  }

  @Override
  public int hashCode() {
    return name.hashCode();
  }

  @Override
  public String toString() {
    return "lock " + leaseName;
  }

  private final class DefaultHold implements Hold {
    private final Ownership ownership;
    private volatile boolean closed;

    DefaultHold(Ownership ownership) {
      this.ownership = ownership;
    }

    @Override
    public Facts facts() {
      return locks.facts.guardedBy(ownership.lease);
    }

    @Override
    public LeaseHandle lease() {
      return ownership.lease;
    }

    @Override
    public void close() {
      if (closed) {
        return;
      }
      if (!ownership.equals(own())) {
        throw new IllegalMonitorStateException(
            "this thread holds the "
                + DefaultFencedLock.this
                + ", but not with token "
                + this.token());
      }
      closed = true;
      unlock();
    }
  }
}
