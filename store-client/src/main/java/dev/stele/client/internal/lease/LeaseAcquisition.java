// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.LeaseChange;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.TlsException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.call.RpcClient;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.Backoff;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Turns a granted lease, or a fencing token from elsewhere, into a {@link LeaseHandle}.
 *
 * <p><b>When the TTL starts.</b> The leader counts the TTL from the moment it decided the grant.
 * The response does not say when that was: perhaps right after the request was sent, with only the
 * response delayed. So this client counts from before it sent the attempt that led to the grant. If
 * that attempt was queued at the leader, this may be more than a TTL ago. If a renewal is already
 * due by that count, the client renews once before it reports the lease as held. The TTL then
 * counts from before that renewal was sent, as for every renewal.
 */
public final class LeaseAcquisition extends ClientFuture<LeaseHandle> {
  /** How many renewals are tried until one leaves enough of the TTL. */
  static final int MAX_RENEWALS = 3;

  /** The remaining time is enough if it reaches the TTL divided by this. */
  private static final int ENOUGH_PART = 3;

  private final DefaultLeases leases;
  private final LeaseRpc calls;
  private final Scheduler scheduler;
  private final Function<LeaseRef, CompletableFuture<LeaseChange>> giveBack;
  private volatile @Nullable CompletableFuture<?> inFlight;
  private volatile @Nullable CompletableFuture<?> handled;
  private int renewals;

  /**
   * Creates a pending acquisition.
   *
   * @param giveBack releases a lease that the caller no longer waits for
   */
  LeaseAcquisition(
      DefaultLeases leases,
      LeaseRpc calls,
      Scheduler scheduler,
      Function<LeaseRef, CompletableFuture<LeaseChange>> giveBack) {
    this.leases = leases;
    this.calls = calls;
    this.scheduler = scheduler;
    this.giveBack = giveBack;
  }

  /** Stops waiting. A lease that is still granted is given back. */
  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // closing waits for it
  public boolean cancel(boolean mayInterruptIfRunning) {
    boolean cancelled = super.cancel(mayInterruptIfRunning);
    CompletableFuture<?> outcome = handled;
    if (cancelled && outcome != null) {
      calls.releases().add(outcome);
    }
    stop();
    return cancelled;
  }

  private void stop() {
    CompletableFuture<?> request = inFlight;
    if (request != null) {
      request.cancel(true);
    }
  }

  /** Waits for this call to get the lease. The call is cancelled if the caller stops waiting. */
  LeaseAcquisition fromQueue(WaitingAcquire call) {
    inFlight = call;
    return from(call);
  }

  /** Waits for this request. It is never stopped, so that its outcome is known. */
  LeaseAcquisition from(CompletableFuture<Grant> request) {
    handled =
        request.whenComplete((grant, failure) -> {
          if (failure != null) {
            completeExceptionally(failure);
          } else if (isDone()) {
            end(grant.lease());
          } else if (isEnough(grant.ttlMillis(), grant.sinceNanos()) && !isRenewalDue(grant)) {
            hold(grant.lease(), grant.ttlMillis(), grant.sinceNanos());
          } else {
            renew(grant.lease(), true);
          }
        });
    return this;
  }

  /** Takes over a lease that is held with this token. */
  LeaseAcquisition from(LeaseRef lease) {
    renew(lease, false);
    return this;
  }

  /** The first renewal over a stream is the slowest, so it must not start late as well. */
  private boolean isRenewalDue(Grant grant) {
    long intervalNanos =
        TimeUnit.MILLISECONDS.toNanos(grant.ttlMillis()) / LeaseRenewer.RENEWALS_A_TTL;
    return scheduler.nanoTime() - grant.sinceNanos() > intervalNanos;
  }

  private boolean isEnough(long ttlMillis, long sinceNanos) {
    long leftNanos = sinceNanos + LeaseDeadline.safeNanos(ttlMillis) - scheduler.nanoTime();
    return leftNanos >= TimeUnit.MILLISECONDS.toNanos(ttlMillis) / ENOUGH_PART;
  }

  /**
   * Renews the lease until enough of its TTL is left.
   *
   * @param ours whether this client acquired it, and so must release it after a failure
   */
  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into this
  private void renew(LeaseRef lease, boolean ours) {
    renewals++;
    SendTimes sent = new SendTimes(scheduler);
    CompletableFuture<Long> renewal = calls.renew(lease, sent);
    inFlight = renewal;
    if (isDone()) {
      stop();
    }
    renewal.whenComplete((ttlMillis, failure) -> {
      if (isDone()) {
        end(lease);
      } else if (failure != null) {
        completeExceptionally(ours ? leftBehind(lease, failure) : failure);
      } else if (isEnough(ttlMillis, sent.answeredNanos()) || renewals == MAX_RENEWALS) {
        hold(lease, ttlMillis, sent.answeredNanos());
      } else {
        renew(lease, ours);
      }
    });
  }

  /**
   * Releases a lease that the caller no longer waits for. If that fails, the lease expires after
   * its TTL.
   */
  private void end(LeaseRef lease) {
    CompletableFuture<LeaseChange> unused = giveBack.apply(lease);
  }

  private static Throwable leftBehind(LeaseRef lease, Throwable failure) {
    if (failure instanceof SteleException reason && !reason.mayHaveHappened()) {
      String message =
          "acquired "
              + lease.name()
              + " with token "
              + lease.token()
              + ", and then could not renew it: "
              + reason.reason()
              + ": ";
      return new OutcomeUnknownException(message + reason.getMessage(), reason);
    }
    return failure;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the TTL ends it if this does not
  private void hold(LeaseRef lease, long ttlMillis, long sinceNanos) {
    DefaultLeaseHandle held = leases.hold(lease, ttlMillis, sinceNanos, giveBack);
    if (!complete(held)) {
      held.end(LeaseLoss.RELEASED, () -> giveBack.apply(lease));
    }
  }

  /**
   * A blocking acquisition, split into as many requests as needed. Each request is a separate write
   * that waits at the leader for part of the time. It carries how long the caller has already
   * waited, which preserves the caller's queue position. So a wait can exceed the maximum request
   * timeout, and survives leader changes and crashes.
   *
   * <p>At most one request is in flight. The next one is sent only if the last had no effect:
   * another holder had the lease, or no node could serve the request. If the outcome of a request
   * is unknown, the acquisition fails with that error.
   */
  static final class WaitingAcquire extends ClientFuture<Grant> {
    /** How long one request waits at a node at most. */
    static final long SLICE_NANOS = TimeUnit.SECONDS.toNanos(45);

    /** How much longer than its wait a request may take at most. */
    static final long MAX_GRACE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final LeaseRpc calls;
    private final Scheduler scheduler;
    private final BooleanSupplier closed;
    private final BooleanSupplier renewable;
    private final String name;
    private final String holder;
    private final LeaseOptions options;
    private final long graceNanos;
    private final long beganNanos;
    private int early;
    private boolean waited;
    private volatile @Nullable CompletableFuture<Grant> inFlight;
    private volatile @Nullable CompletableFuture<?> handled;

    /**
     * An acquisition that has not been sent.
     *
     * @param closed whether the client is closed
     * @param renewable whether the client could renew the lease at once
     * @param requestNanos the timeout of a request that does not wait
     */
    WaitingAcquire(
        LeaseRpc calls,
        Scheduler scheduler,
        BooleanSupplier closed,
        BooleanSupplier renewable,
        String name,
        String holder,
        LeaseOptions options,
        long requestNanos) {
      this.calls = calls;
      this.scheduler = scheduler;
      this.closed = closed;
      this.renewable = renewable;
      this.name = name;
      this.holder = holder;
      this.options = options;
      this.graceNanos = Math.min(requestNanos, MAX_GRACE_NANOS);
      this.beganNanos = scheduler.nanoTime();
    }

    /** How long this may still wait. */
    long leftNanos() {
      return options.longestWait().toNanos() - (scheduler.nanoTime() - beganNanos);
    }

    /** Sends the next request. */
    void next() {
      if (isDone()) {
        return;
      }
      if (closed.getAsBoolean()) {
        completeExceptionally(
            new UnavailableException(Reason.NO_QUORUM, "the client is closed", null, null));
        return;
      }
      SendTimes sent = new SendTimes(scheduler, this::isDone, renewable);
      long slice = Math.min(Math.max(0, leftNanos()), SLICE_NANOS);
      long until = scheduler.nanoTime() + slice;
      CompletableFuture<Grant> request =
          options.longestWait().isZero()
              ? calls.acquire(name, holder, options, sent)
              : calls.acquire(
                  name,
                  holder,
                  options,
                  sent,
                  beganNanos,
                  () -> isDone() ? beganNanos : until,
                  slice + graceNanos);
      inFlight = request;
      // Without a refresh, the request ends with its first attempt.
      long soonest = until - Math.max(0, slice - LeaseRpc.attemptNanos(options));
      handled = request.whenComplete((grant, failure) -> ended(soonest, grant, failure));
      if (isDone()) {
        leave();
      }
    }

    /** Leaves the queue: the request is sent again, and now does not wait. */
    @SuppressWarnings("FutureReturnValueIgnored") // closing waits for it
    private void leave() {
      CompletableFuture<?> outcome = handled;
      if (outcome != null) {
        calls.releases().add(outcome);
      }
      CompletableFuture<Grant> request = inFlight;
      if (request != null && !options.longestWait().isZero()) {
        RpcClient.expedite(request);
      }
    }

    @SuppressWarnings("FutureReturnValueIgnored") // the TTL ends it if the release does not
    private void ended(long untilNanos, @Nullable Grant grant, @Nullable Throwable failure) {
      if (grant != null) {
        if (!complete(grant)) {
          calls.release(grant.lease());
        }
      } else if (continues(failure)) {
        waited = true;
        // A node that does not wait, or that has just lost its leadership, must not be asked in a
        // tight loop.
        boolean tooSoon = untilNanos - scheduler.nanoTime() > 0;
        early = tooSoon ? early + 1 : 0;
        if (tooSoon) {
          scheduler.schedule(Backoff.delayNanos(early, scheduler.random()), this::next);
        } else {
          next();
        }
      } else if (failure != null) {
        completeExceptionally(failure);
      }
    }

    private boolean continues(@Nullable Throwable failure) {
      boolean nothingHappened =
          failure instanceof LeaseHeldException || failure instanceof UnavailableException;
      // Certificate errors fail immediately, but a wait that has already started survives a
      // certificate rotation.
      boolean misconfigured = failure instanceof TlsException && !waited;
      return nothingHappened
          && !misconfigured
          && !isDone()
          && leftNanos() > 0
          && !closed.getAsBoolean();
    }

    /**
     * Also leaves the queue. The current request continues until its outcome is known. If it still
     * gets the lease, the lease is released immediately.
     */
    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
      boolean cancelled = super.cancel(mayInterruptIfRunning);
      if (cancelled) {
        leave();
      }
      return cancelled;
    }
  }
}
