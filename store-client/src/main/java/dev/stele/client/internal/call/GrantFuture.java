// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * The future of a lease, a claim or a registration, or a stage that is derived from it. It reports
 * to its {@link Interest} how the caller's wait ends.
 */
final class GrantFuture<T> extends ClientFuture<T> {
  /** What the caller does with the request. */
  interface Interest {
    /** The caller gives up. Returns false if the outcome is being delivered already. */
    boolean withdraw();

    /** A wait has ended without the result. The caller may wait again. */
    void lapse();

    /** The result reaches the caller's code. */
    void collect();
  }

  private final Interest interest;
  private final GrantFuture<?> root;

  GrantFuture(Interest interest) {
    this.interest = interest;
    this.root = this;
  }

  private GrantFuture(GrantFuture<?> root) {
    this.interest = root.interest;
    this.root = root;
  }

  /** Completes with the store's result; false if the caller has completed this future. */
  boolean deliver(T granted) {
    return super.complete(granted);
  }

  /** Completes with the request's failure. */
  void fail(Throwable failure) {
    super.completeExceptionally(failure);
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    interest.collect();
    return new GrantFuture<>(root);
  }

  /** As its contract demands, a copy cannot affect the request. */
  @Override
  public CompletableFuture<T> copy() {
    interest.collect();
    return ClientFuture.completed(true).thenCompose(ready -> this);
  }

  @Override
  public CompletionStage<T> minimalCompletionStage() {
    interest.collect();
    return super.minimalCompletionStage();
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    return endEarly(() -> super.cancel(mayInterruptIfRunning));
  }

  @Override
  public boolean complete(T value) {
    return endEarly(() -> super.complete(value));
  }

  @Override
  public boolean completeExceptionally(Throwable failure) {
    return endEarly(() -> super.completeExceptionally(failure));
  }

  /** A stage that is completed from outside never runs its function, so it takes no result. */
  private boolean endEarly(BooleanSupplier completion) {
    boolean withdrawn = interest.withdraw();
    boolean completed = completion.getAsBoolean();
    if (withdrawn) {
      root.cancel(true);
    }
    return completed;
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    try {
      return collected(super.get());
    } catch (InterruptedException e) {
      interrupted();
      throw e;
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      return collected(super.get(timeout, unit));
    } catch (InterruptedException e) {
      interrupted();
      throw e;
    } catch (TimeoutException e) {
      interest.lapse();
      throw e;
    }
  }

  private void interrupted() {
    if (interest.withdraw()) {
      root.cancel(true);
    } else {
      interest.lapse();
    }
  }

  @Override
  public T join() {
    return collected(super.join());
  }

  @Override
  public T getNow(T valueIfAbsent) {
    return isDone() ? join() : valueIfAbsent;
  }

  /** Overrides the method of Java 19. */
  @SuppressWarnings({"MissingOverride", "EffectivelyPrivate"})
  public T resultNow() {
    if (!isDone() || isCompletedExceptionally()) {
      throw new IllegalStateException("the future has no result");
    }
    return join();
  }

  private T collected(T result) {
    interest.collect();
    // The grant may have been taken back since it was read.
    return isCompletedExceptionally() ? super.join() : result;
  }
}
