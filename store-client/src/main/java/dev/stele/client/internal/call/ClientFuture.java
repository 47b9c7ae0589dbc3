// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.internal.concurrent.FutureWait;
import java.util.Collection;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The future that users of the client get. When it fails, the exception that {@code join} and
 * {@code get} throw is made on the thread that waits, so its stack trace shows the line of the
 * user's program. A {@link CompletableFuture} would throw one with the frames of a transport
 * thread. Its waits run no other work: see {@link FutureWait}. Futures that are derived from this
 * one do the same.
 */
public class ClientFuture<T> extends CompletableFuture<T> {
  /** Returns a future that has failed. */
  public static <T> CompletableFuture<T> failed(Throwable failure) {
    CompletableFuture<T> future = new ClientFuture<>();
    future.completeExceptionally(failure);
    return future;
  }

  /** Returns a future that is complete. */
  public static <T> CompletableFuture<T> completed(T value) {
    CompletableFuture<T> future = new ClientFuture<>();
    future.complete(value);
    return future;
  }

  /** Like {@link CompletableFuture#allOf}. */
  public static CompletableFuture<@Nullable Void> all(
      Collection<? extends CompletableFuture<?>> futures) {
    return completed(true)
        .thenCompose(ready -> allOf(futures.toArray(CompletableFuture<?>[]::new)));
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    return new ClientFuture<>();
  }

  /** The JDK's stage would turn into a plain future, whose waits run other work. */
  @Override
  public CompletionStage<T> minimalCompletionStage() {
    CompletableFuture<Boolean> start = new Stage<>();
    start.complete(true);
    return start.thenCompose(ready -> this);
  }

  @Override
  public T join() {
    FutureWait.uninterruptibly(this);
    try {
      return super.join();
    } catch (CompletionException | CancellationException e) {
      throw here(e);
    }
  }

  @Override
  public T getNow(T valueIfAbsent) {
    try {
      return super.getNow(valueIfAbsent);
    } catch (CompletionException | CancellationException e) {
      throw here(e);
    }
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    FutureWait.interruptibly(this);
    try {
      return super.get();
    } catch (CancellationException e) {
      throw here(e);
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (!FutureWait.atMost(this, unit.toNanos(timeout))) {
      throw new TimeoutException();
    }
    try {
      return super.get();
    } catch (CancellationException e) {
      throw here(e);
    }
  }

  /** Recreates the exception on this thread. */
  private RuntimeException here(RuntimeException thrown) {
    if (thrown instanceof CancellationException) {
      // The JDK throws a new exception whose message is only "join" or "get". A dependent stage
      // receives the original, which has the reason.
      Throwable original = handle((value, failure) -> failure).join();
      CancellationException cancelled = new CancellationException(original.getMessage());
      cancelled.initCause(original);
      return cancelled;
    }
    return thrown.getCause() == null ? thrown : new CompletionException(thrown.getCause());
  }

  /** A stage that cannot be completed through the methods of {@link CompletionStage}. */
  private static final class Stage<T> extends ClientFuture<T> {
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      return new Stage<>();
    }

    @Override
    public CompletableFuture<T> toCompletableFuture() {
      CompletableFuture<T> copy = new ClientFuture<>();
      CompletableFuture<Boolean> unused =
          handle((value, failure) ->
              failure == null ? copy.complete(value) : copy.completeExceptionally(failure));
      return copy;
    }
  }
}
