// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A future that the thread which waits for it completes itself. Completing it runs user code, such
 * as a codec, which must stay off the event loop. Passing that work to the waiting thread saves a
 * blocking call the detour through a callback thread.
 */
class ResponseFuture<T> extends ClientFuture<T> {

  /** Receives the completion for the first thread that waited. */
  private final AtomicReference<@Nullable CompletableFuture<Runnable>> waiter =
      new AtomicReference<>();

  /**
   * Runs {@code completion} on the waiting thread if possible, and otherwise on {@code callbacks}.
   */
  final void completeWith(Runnable completion, Executor callbacks) {
    CompletableFuture<Runnable> waiting = waiter.get();
    // One dependent is the waiter's own. Another may block, beyond the waiter's timeout.
    if (waiting == null || getNumberOfDependents() > 1 || !waiting.complete(completion)) {
      callbacks.execute(completion);
    }
  }

  @Override
  public T join() {
    enlist().join().run();
    return super.join();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    CompletableFuture<Runnable> waiting = enlist();
    try {
      waiting.get();
    } finally {
      leave(waiting);
    }
    return super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    CompletableFuture<Runnable> waiting = enlist();
    try {
      waiting.get(timeout, unit);
    } finally {
      leave(waiting);
    }
    return super.get(timeout, unit);
  }

  /** The work for this thread. Only the first wait can get any. */
  private CompletableFuture<Runnable> enlist() {
    CompletableFuture<Runnable> waiting = new ClientFuture<>();
    if (!isDone() && getNumberOfDependents() == 0 && waiter.compareAndSet(null, waiting)) {
      CompletableFuture<Boolean> unused = handle((result, failure) -> waiting.complete(() -> {}));
    } else {
      waiting.complete(() -> {});
    }
    return waiting;
  }

  /**
   * A completion that has arrived runs even after an interrupt or a timeout: no other thread has
   * it.
   */
  private static void leave(CompletableFuture<Runnable> waiting) {
    waiting.complete(() -> {});
    waiting.join().run();
  }
}
