// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.internal.concurrent.FutureWait;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The futures of a final status, such as the loss of a lease. They are done as soon as the status
 * is reached, even if the timer or the thread that runs their callbacks is late. Each caller gets
 * its own future, which it may cancel, and polling new ones takes bounded memory. Thread-safe.
 */
public final class StatusFutures<T extends @Nullable Object> {
  private static final int MIN_SWEEP_SIZE = 64;

  private final BooleanSupplier reached;
  private final Supplier<T> result;
  private final Set<StatusFuture> kept = new LinkedHashSet<>();

  /** Futures that were only polled. They need completing only while the caller has them. */
  private @Nullable Set<StatusFuture> polled;

  private int sweepSize = MIN_SWEEP_SIZE;

  /**
   * Starts without futures.
   *
   * @param reached whether the status is reached now. Once true, it stays true
   * @param result the futures' value; called only when the status is reached
   */
  public StatusFutures(BooleanSupplier reached, Supplier<T> result) {
    this.reached = reached;
    this.result = result;
  }

  /** Returns a new future. */
  public CompletableFuture<T> future() {
    StatusFuture future = new StatusFuture();
    // In this order, either announce finds the future or this call finds the status.
    keep(future);
    if (reached.getAsBoolean()) {
      future.complete(result.get());
    }
    return future;
  }

  /** Completes the futures, each in its own task. Call this once the status is reached. */
  public void announce(Executor callbacks) {
    for (StatusFuture future : takeAll()) {
      if (!future.isCompleted()) {
        callbacks.execute(() -> future.complete(result.get()));
      }
    }
  }

  private synchronized List<StatusFuture> takeAll() {
    List<StatusFuture> all = new ArrayList<>(kept);
    if (polled != null) {
      all.addAll(polled);
    }
    kept.clear();
    polled = null;
    return all;
  }

  private synchronized void keep(StatusFuture future) {
    if (kept.size() >= sweepSize) {
      sweep();
    }
    kept.add(future);
  }

  private void sweep() {
    Set<StatusFuture> weak =
        polled == null ? Collections.newSetFromMap(new WeakHashMap<>()) : polled;
    polled = weak;
    kept.removeIf(StatusFuture::isCompleted);
    kept.stream().filter(StatusFuture::isOnlyPolled).forEach(weak::add);
    kept.removeIf(weak::contains);
    sweepSize = Math.max(MIN_SWEEP_SIZE, 2 * kept.size());
  }

  private synchronized void pin(StatusFuture future) {
    future.pinned = true;
    if (polled != null && polled.remove(future)) {
      kept.add(future);
    }
  }

  /** Reading it never completes it, because that would run callbacks on the reader's thread. */
  private final class StatusFuture extends ClientFuture<T> {
    private volatile boolean wasPolled;
    private boolean pinned;

    boolean isCompleted() {
      return super.isDone();
    }

    boolean isOnlyPolled() {
      return wasPolled && !pinned && getNumberOfDependents() == 0;
    }

    private boolean isDue() {
      wasPolled = true;
      return !isCompleted() && reached.getAsBoolean();
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      pin(this);
      return super.newIncompleteFuture();
    }

    /** Called when a stage of another future comes to depend on this one. */
    @Override
    public CompletableFuture<T> toCompletableFuture() {
      pin(this);
      return this;
    }

    @Override
    public boolean isDone() {
      return isDue() || isCompleted();
    }

    @Override
    public T getNow(T valueIfAbsent) {
      return isDue() ? result.get() : super.getNow(valueIfAbsent);
    }

    @Override
    public T resultNow() {
      if (!isDone() || isCompletedExceptionally()) {
        throw new IllegalStateException("the future has no result");
      }
      return join();
    }

    @Override
    public T join() {
      FutureWait.uninterruptibly(this);
      return isDue() ? result.get() : super.join();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
      FutureWait.interruptibly(this);
      return isDue() ? result.get() : super.get();
    }

    @Override
    public T get(long timeout, TimeUnit unit)
        throws InterruptedException, ExecutionException, TimeoutException {
      if (!FutureWait.atMost(this, unit.toNanos(timeout))) {
        throw new TimeoutException();
      }
      return get();
    }
  }
}
