// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import static dev.stele.client.internal.call.GrantStage.Use.KEEPS;
import static dev.stele.client.internal.call.GrantStage.Use.PASSES;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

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

    /** The result has arrived, but no code will receive it. */
    void abandon();
  }

  private final Interest interest;
  private final GrantFuture<?> root;
  private volatile GrantStage stage;

  GrantFuture(Interest interest) {
    this.interest = interest;
    this.root = this;
    this.stage = new GrantStage(interest::abandon);
  }

  private GrantFuture(GrantFuture<?> root, GrantStage stage) {
    this.stage = stage;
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
    stage.untracked(1);
    return new GrantFuture<>(root, stage.next(KEEPS));
  }

  private <U> CompletableFuture<U> derive(
      GrantStage.Use use, Function<GrantStage, CompletableFuture<U>> create) {
    GrantStage next = stage.next(use);
    GrantFuture<U> derived = (GrantFuture<U>) create.apply(next);
    derived.stage = next;
    stage.untracked(-1);
    return derived;
  }

  @Override
  public <U> CompletableFuture<U> thenApply(Function<? super T, ? extends U> code) {
    return derive(PASSES, next -> super.thenApply(next.function(code)));
  }

  @Override
  public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> code) {
    return derive(PASSES, next -> super.thenApplyAsync(next.function(code)));
  }

  @Override
  public <U> CompletableFuture<U> thenApplyAsync(
      Function<? super T, ? extends U> code, Executor executor) {
    return derive(PASSES, next -> super.thenApplyAsync(next.function(code), executor));
  }

  @Override
  public <U> CompletableFuture<U> handle(BiFunction<? super T, Throwable, ? extends U> code) {
    return derive(PASSES, next -> super.handle(next.handler(code)));
  }

  @Override
  public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> code) {
    return derive(PASSES, next -> super.handleAsync(next.handler(code)));
  }

  @Override
  public <U> CompletableFuture<U> handleAsync(
      BiFunction<? super T, Throwable, ? extends U> code, Executor executor) {
    return derive(PASSES, next -> super.handleAsync(next.handler(code), executor));
  }

  @Override
  public CompletableFuture<T> whenComplete(BiConsumer<? super T, ? super Throwable> code) {
    return derive(PASSES, next -> super.whenComplete(next.observer(code)));
  }

  @Override
  public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> code) {
    return derive(PASSES, next -> super.whenCompleteAsync(next.observer(code)));
  }

  @Override
  public CompletableFuture<T> whenCompleteAsync(
      BiConsumer<? super T, ? super Throwable> code, Executor executor) {
    return derive(PASSES, next -> super.whenCompleteAsync(next.observer(code), executor));
  }

  @Override
  public <U> CompletableFuture<U> thenCompose(
      Function<? super T, ? extends CompletionStage<U>> code) {
    return derive(KEEPS, next -> super.thenCompose(next.function(code)));
  }

  @Override
  public <U> CompletableFuture<U> thenComposeAsync(
      Function<? super T, ? extends CompletionStage<U>> code) {
    return derive(KEEPS, next -> super.thenComposeAsync(next.function(code)));
  }

  @Override
  public <U> CompletableFuture<U> thenComposeAsync(
      Function<? super T, ? extends CompletionStage<U>> code, Executor executor) {
    return derive(KEEPS, next -> super.thenComposeAsync(next.function(code), executor));
  }

  @Override
  public CompletableFuture<Void> thenAccept(Consumer<? super T> code) {
    return derive(KEEPS, next -> super.thenAccept(next.consumer(code)));
  }

  @Override
  public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> code) {
    return derive(KEEPS, next -> super.thenAcceptAsync(next.consumer(code)));
  }

  @Override
  public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> code, Executor executor) {
    return derive(KEEPS, next -> super.thenAcceptAsync(next.consumer(code), executor));
  }

  @Override
  public CompletableFuture<Void> thenRun(Runnable code) {
    return derive(KEEPS, next -> super.thenRun(next.action(code)));
  }

  @Override
  public CompletableFuture<Void> thenRunAsync(Runnable code) {
    return derive(KEEPS, next -> super.thenRunAsync(next.action(code)));
  }

  @Override
  public CompletableFuture<Void> thenRunAsync(Runnable code, Executor executor) {
    return derive(KEEPS, next -> super.thenRunAsync(next.action(code), executor));
  }

  @Override
  public CompletableFuture<T> exceptionally(Function<Throwable, ? extends T> code) {
    return derive(PASSES, next -> super.exceptionally(code));
  }

  /** As its contract demands, a copy cannot affect the request. */
  @Override
  public CompletableFuture<T> copy() {
    interest.collect();
    stage.untracked(1);
    return ClientFuture.completed(true).thenCompose(ready -> this);
  }

  @Override
  public CompletionStage<T> minimalCompletionStage() {
    interest.collect();
    stage.untracked(1);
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
    boolean late = !withdrawn && !isDone() && this != root && !root.isCompletedExceptionally();
    boolean completed = late ? stage.end(completion) : completion.getAsBoolean();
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

  @Override
  public T resultNow() {
    if (!isDone() || isCompletedExceptionally()) {
      throw new IllegalStateException("the future has no result");
    }
    return join();
  }

  private T collected(T result) {
    interest.collect();
    stage.keep();
    // The grant may have been taken back since it was read.
    return isCompletedExceptionally() ? super.join() : result;
  }
}
