// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Waits for a future without running other work on the waiting thread. The waits of {@link
 * CompletableFuture} run the future's callbacks and, in a {@link ForkJoinPool}, queued tasks. Such
 * work would reenter the locks that the thread holds, or wait for a lock on top of its holder.
 * Hiding the pool in {@code defaultExecutor} does not prevent that.
 */
public final class FutureWait implements ForkJoinPool.ManagedBlocker {
  private final CountDownLatch done = new CountDownLatch(1);
  private final long beganNanos = System.nanoTime();
  private final long limitNanos;
  private boolean interrupted;

  private FutureWait(long limitNanos) {
    this.limitNanos = limitNanos;
  }

  /** Waits until {@code future} is done, and keeps the thread's interrupt status. */
  public static void uninterruptibly(CompletableFuture<?> future) {
    boolean interrupted = false;
    while (!future.isDone()) {
      interrupted |= new FutureWait(Long.MAX_VALUE).isInterruptedBefore(future);
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** Waits until {@code future} is done. */
  public static void interruptibly(CompletableFuture<?> future) throws InterruptedException {
    boolean unused = atMost(future, Long.MAX_VALUE);
  }

  /** Returns whether {@code future} is done in time. A result wins over an interrupt. */
  public static boolean atMost(CompletableFuture<?> future, long limitNanos)
      throws InterruptedException {
    if (!future.isDone() && new FutureWait(Math.max(0, limitNanos)).isInterruptedBefore(future)) {
      if (!future.isDone()) {
        throw new InterruptedException();
      }
      Thread.currentThread().interrupt();
    }
    return future.isDone();
  }

  private boolean isInterruptedBefore(CompletableFuture<?> future) {
    CallbackBatch.beforeWaiting();
    // Unlike a derived stage, anyOf unlinks itself from the future when the wait is given up.
    CompletableFuture<@Nullable Void> givenUp = new CompletableFuture<>();
    CompletableFuture<?> unused =
        CompletableFuture.anyOf(future, givenUp)
            .handle((result, failure) -> {
              done.countDown();
              return true;
            });
    try {
      // The pool may start a spare thread, since the future may depend on one of its tasks.
      ForkJoinPool.managedBlock(this);
    } catch (RejectedExecutionException | InterruptedException noSpareThread) {
      block();
    } finally {
      givenUp.complete(null);
    }
    return interrupted;
  }

  @Override
  public boolean block() {
    try {
      boolean unused =
          done.await(limitNanos - (System.nanoTime() - beganNanos), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      interrupted = true;
    }
    return true;
  }

  @Override
  public boolean isReleasable() {
    return done.getCount() == 0;
  }
}
