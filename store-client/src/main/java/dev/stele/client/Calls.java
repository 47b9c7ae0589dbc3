// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.FutureWait;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** Helpers for blocking on the client's futures. */
public final class Calls {
  private Calls() {}

  /**
   * Waits for a result. On failure, throws the {@link dev.stele.client.error.SteleException}
   * itself, whereas {@code join()} wraps it in a {@link CompletionException}. You can therefore
   * catch it by type:
   *
   * <pre>{@code
   * try {
   *   Calls.await(store.facts().put(key, body, Expect.absent()));
   * } catch (AlreadyExistsException taken) {
   *   // another writer created it first
   * }
   * }</pre>
   *
   * <p>The failure is created on another thread, so the caller's stack trace is attached as a
   * suppressed exception. An interrupt ends the wait. It gives up a request for a lease, a claim or
   * a registration; any other request continues.
   *
   * <p>The wait never runs other tasks or callbacks on this thread, even if the future is not the
   * client's. It is therefore safe while the thread holds a {@link FencedLock}.
   *
   * @throws InterruptedException if this thread is interrupted
   * @throws CancellationException if the future was cancelled
   * @throws CompletionException wrapping a checked exception; requests never fail with one
   */
  public static <T> T await(CompletableFuture<T> future) throws InterruptedException {
    if (!(future instanceof ClientFuture)) {
      FutureWait.interruptibly(future);
    }
    try {
      return future.get();
    } catch (ExecutionException e) {
      Throwable cause = e.getCause();
      while (cause instanceof CompletionException && cause.getCause() != null) {
        cause = cause.getCause();
      }
      if (cause instanceof RuntimeException failure) {
        failure.addSuppressed(new AwaitedHere());
        throw failure;
      }
      if (cause instanceof Error failure) {
        throw failure;
      }
      throw new CompletionException(cause);
    }
  }

  /** Carries the stack trace of the waiting thread. */
  private static final class AwaitedHere extends RuntimeException {
    private static final long serialVersionUID = 1;

    AwaitedHere() {
      super("awaited here");
    }
  }
}
