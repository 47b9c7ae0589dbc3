// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.TlsException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.concurrent.BoundedWait;
import dev.stele.client.internal.concurrent.CallbackBatch;
import dev.stele.client.internal.concurrent.FutureWait;
import dev.stele.client.internal.transport.Backoff;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * One thread's wait for a lock. It queues in this client first, and then at the store, which places
 * it by the start of the whole wait.
 */
final class LockWait {
  /** Over a century, and still safe to add to. */
  static final long FOREVER = Long.MAX_VALUE / 2;

  /** The time for the store's response once the wait is over. */
  private static final long GRACE_NANOS = MILLISECONDS.toNanos(400);

  /** Even the shortest wait may need a connection and a commit. */
  private static final long MIN_LIMIT_NANOS = MILLISECONDS.toNanos(1_000);

  /**
   * A response to another thread counts for this one if it arrives in this last part of the wait.
   */
  private static final long RECENT_NANOS = MILLISECONDS.toNanos(1_000);

  /** A silent leader looks like a held lock, so this bounds the time until that is logged. */
  private static final long SLICE_NANOS = Duration.ofSeconds(30).toNanos();

  /** The store rejects a request that has waited for more than a year. */
  private static final long MAX_WAITED_NANOS = Duration.ofDays(364).toNanos();

  private static final Set<Reason> BUSY =
      Set.of(Reason.OVERLOADED, Reason.OVER_BUDGET, Reason.WINDOW_FULL);

  /** What the caller does, for errors and the log. */
  final String step;

  private final Locks locks;
  private final String name;
  private final LeaseOptions options;
  private final long waitNanos;
  private final long limitNanos;
  private final boolean interruptible;
  private final long beganNanos;

  /** A wait that is not interruptible lasts either {@link #FOREVER} or for one request. */
  LockWait(
      Locks locks,
      Object lock,
      String name,
      LeaseOptions options,
      long waitNanos,
      boolean interruptible) {
    this.step = "acquire the " + lock;
    this.locks = locks;
    this.name = name;
    this.options = options;
    this.waitNanos = Math.max(0, Math.min(waitNanos, FOREVER));
    this.limitNanos = Math.max(this.waitNanos + GRACE_NANOS, MIN_LIMIT_NANOS);
    this.interruptible = interruptible;
    this.beganNanos = locks.time.nanoTime();
  }

  /** Makes this thread the owner. Returns false if another holds the lock when the wait is over. */
  boolean acquire() throws InterruptedException {
    CallbackBatch.beforeWaiting();
    Locks.InUse lock = locks.enter(name, step);
    LeaseHandle lease = null;
    boolean turn = false;
    try {
      turn = awaitTurn(lock);
      lease = turn || waitNanos == 0 ? request(lock) : requestWithoutTurn(lock);
      return lease != null;
    } finally {
      if (lease == null) {
        locks.leave(name);
      } else {
        lock.own(lease);
      }
      if (turn) {
        lock.turn.release();
      }
    }
  }

  private boolean awaitTurn(Locks.InUse lock) throws InterruptedException {
    if (waitNanos == 0) {
      return false;
    }
    if (interruptible) {
      return lock.turn.tryAcquire(waitNanos, NANOSECONDS);
    }
    lock.turn.acquireUninterruptibly();
    return true;
  }

  /** The thread ahead may be waiting out an outage, so "held" needs a recent response. */
  private @Nullable LeaseHandle requestWithoutTurn(Locks.InUse lock) throws InterruptedException {
    if (isKnownHeld(lock)) {
      return null;
    }
    boolean admitted = lock.lastAttempt.tryAcquire(limitNanos - elapsedNanos(), NANOSECONDS);
    try {
      if (isKnownHeld(lock)) {
        return null;
      }
      if (!admitted) {
        throw timedOut(null);
      }
      return request(lock);
    } finally {
      if (admitted) {
        lock.lastAttempt.release();
      }
    }
  }

  private boolean isKnownHeld(Locks.InUse lock) {
    Long seenNanos = lock.seenHeldNanos;
    return lock.isHeld()
        || (seenNanos != null && seenNanos - beganNanos > Math.max(0, waitNanos - RECENT_NANOS));
  }

  private @Nullable LeaseHandle request(Locks.InUse lock) throws InterruptedException {
    for (int attempts = 0; !(isOver() && lock.isHeld()); attempts++) {
      try {
        LeaseHandle lease = attempt();
        lock.seenHeldNanos = locks.time.nanoTime();
        locks.steps.succeeded(step);
        return lease;
      } catch (LeaseHeldException held) {
        lock.seenHeldNanos = locks.time.nanoTime();
        locks.steps.succeeded(step);
        if (isOver()) {
          return null;
        }
      } catch (SteleException failure) {
        backOff(failure, attempts);
      }
    }
    return null;
  }

  private LeaseHandle attempt() throws InterruptedException {
    long waited = elapsedNanos();
    Duration slice = Duration.ofNanos(Math.max(0, Math.min(waitNanos - waited, SLICE_NANOS)));
    LeaseHandle lease =
        await(
            locks.leases.acquire(
                name, options.waitingUpTo(slice), Math.min(waited, MAX_WAITED_NANOS)));
    if (lease.state() == LeaseState.LOST) {
      lease.close();
      throw unavailable("its lease ended before the grant arrived", null);
    }
    return lease;
  }

  /** Waits for a response. If the wait ends first, a lease that is still granted is released. */
  <T> T await(CompletableFuture<T> request) throws InterruptedException {
    try {
      return interruptible ? request.get(limitNanos - elapsedNanos(), NANOSECONDS) : request.join();
    } catch (ExecutionException | CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause
          ? cause
          : new CompletionException(e.getCause());
    } catch (InterruptedException e) {
      giveUp(request);
      throw e;
    } catch (TimeoutException e) {
      giveUp(request);
      throw timedOut(e);
    }
  }

  /** As {@link #await}, but beyond the limit while the store responds to other such requests. */
  <T> T awaitInBurst(CompletableFuture<T> request) throws InterruptedException {
    try {
      if (interruptible) {
        awaitWhileStoreResponds(request);
      }
    } catch (InterruptedException e) {
      giveUp(request);
      throw e;
    }
    T response = await(request);
    locks.respondedNanos = locks.time.nanoTime();
    return response;
  }

  /** Returns without the event once the limit has passed and the store has gone silent. */
  void awaitWhileStoreResponds(CompletableFuture<?> event) throws InterruptedException {
    while (!event.isDone() && patienceNanos() > 0) {
      if (interruptible) {
        boolean unused = FutureWait.atMost(event, patienceNanos());
      } else {
        try (BoundedWait bounded = new BoundedWait(patienceNanos())) {
          bounded.step(event, Long.MAX_VALUE);
        }
      }
    }
  }

  private long patienceNanos() {
    Long responded = locks.respondedNanos;
    long recentNanos = responded == null ? 0 : responded - beganNanos + RECENT_NANOS;
    return Math.max(limitNanos, recentNanos) - elapsedNanos();
  }

  /** Pauses before another look after the wait is over. Returns false if it is too late for one. */
  boolean pauseInOvertime() throws InterruptedException {
    long leftNanos = waitNanos + MIN_LIMIT_NANOS - elapsedNanos();
    if (leftNanos > 0) {
      pause(leftNanos, 1);
    }
    return leftNanos > 0;
  }

  /** Waits for an event, but returns without it when the wait is over. */
  void awaitUntilOver(CompletableFuture<?> event) throws InterruptedException {
    if (!interruptible || FutureWait.atMost(event, leftNanos())) {
      await(event);
    }
  }

  private static void giveUp(CompletableFuture<?> request) {
    if (!request.cancel(true)) {
      CompletableFuture<?> unused =
          request.thenAccept(late -> {
            if (late instanceof LeaseHandle lease) {
              lease.close();
            }
          });
    }
  }

  /** Pauses before the next attempt, or throws if there must be none. */
  void backOff(SteleException failure, int attempts) throws InterruptedException {
    if (locks.leases.isClosed()) {
      throw unavailable("the client is closed", failure);
    }
    boolean busy = BUSY.contains(failure.reason());
    boolean outage = failure instanceof UnavailableException || failure.mayHaveHappened();
    // A wait that has started survives a certificate rotation.
    if (!(busy || outage) || (failure instanceof TlsException && attempts == 0)) {
      throw failure;
    }
    long leftNanos = (busy ? limitNanos - GRACE_NANOS : waitNanos) - elapsedNanos();
    if (leftNanos <= 0) {
      // Whatever became of the request, this thread does not hold the lock.
      throw failure.mayHaveHappened() ? unavailable(failure.getMessage(), failure) : failure;
    }
    locks.steps.failed(step, failure);
    pause(leftNanos, attempts);
  }

  private void pause(long leftNanos, int attempts) throws InterruptedException {
    long pauseNanos = Math.min(leftNanos, Backoff.delayNanos(attempts, locks.time.random()));
    if (interruptible) {
      NANOSECONDS.sleep(pauseNanos);
    } else {
      BoundedWait.sleep(pauseNanos);
    }
  }

  private UnavailableException timedOut(@Nullable Throwable cause) {
    return unavailable(
        "the store did not respond within " + NANOSECONDS.toMillis(limitNanos) + " ms", cause);
  }

  UnavailableException unavailable(String why, @Nullable Throwable cause) {
    return new UnavailableException(Reason.NO_QUORUM, "cannot " + step + ": " + why, null, cause);
  }

  long leftNanos() {
    return waitNanos - elapsedNanos();
  }

  boolean isOver() {
    return elapsedNanos() >= waitNanos;
  }

  private long elapsedNanos() {
    return locks.time.nanoTime() - beganNanos;
  }
}
