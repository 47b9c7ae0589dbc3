// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The future that users of the client get. When it fails, the exception that {@code join} and
 * {@code get} throw is made on the thread that waits, so its stack trace shows the line of the
 * user's program. A {@link CompletableFuture} would throw one with the frames of a transport
 * thread. Futures that are derived from this one do the same.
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

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    return new ClientFuture<>();
  }

  @Override
  public T join() {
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
    try {
      return super.get();
    } catch (CancellationException e) {
      throw here(e);
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      return super.get(timeout, unit);
    } catch (CancellationException e) {
      throw here(e);
    }
  }

  /** Makes the same exception again, on this thread. */
  private RuntimeException here(RuntimeException thrown) {
    if (thrown instanceof CancellationException) {
      // JDK 25 throws a new exception whose message is only "join" or "get". A dependent stage
      // receives the original, which has the reason, on every JDK.
      Throwable original = handle((value, failure) -> failure).join();
      CancellationException cancelled = new CancellationException(original.getMessage());
      cancelled.initCause(original);
      return cancelled;
    }
    return thrown.getCause() == null ? thrown : new CompletionException(thrown.getCause());
  }

  /**
   * A request that is made only once, by whoever asks first; everybody who asks gets its answer.
   * Thread-safe. It holds no lock while it makes the request, because that may run callbacks of
   * users.
   */
  public static final class SharedCall<T> {
    private final AtomicReference<@Nullable CompletableFuture<T>> made = new AtomicReference<>();

    /** Returns the answer to {@code request}, or to the request that was made before. */
    @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into what is given
    public CompletableFuture<T> ask(Supplier<CompletableFuture<T>> request) {
      CompletableFuture<T> mine = new ClientFuture<>();
      CompletableFuture<T> before = made.compareAndExchange(null, mine);
      if (before != null) {
        return before.copy();
      }
      try {
        request
            .get()
            .whenComplete(
                (answer, failure) -> {
                  if (failure == null) {
                    mine.complete(answer);
                  } else {
                    mine.completeExceptionally(failure);
                  }
                });
      } catch (RuntimeException | Error e) {
        mine.completeExceptionally(e);
      }
      return mine.copy();
    }
  }

  /** Requests whose caller may stop waiting. */
  public static final class CallerInterest {
    private CallerInterest() {}

    /**
     * Returns a future with the result of {@code request}. If the caller ends that future first, by
     * cancelling it or by a timeout, the request continues, since otherwise nobody would know what
     * became of it. If something is granted after that, it is given back at once.
     */
    @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into what is given
    public static <T> CompletableFuture<T> orGivenBack(
        CompletableFuture<T> request, Consumer<? super T> giveBack) {
      CompletableFuture<T> wanted = new ClientFuture<>();
      request.whenComplete(
          (granted, failure) -> {
            if (failure != null) {
              wanted.completeExceptionally(failure);
            } else if (!wanted.complete(granted)) {
              giveBack.accept(granted);
            }
          });
      return wanted;
    }
  }
}
