// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import java.util.concurrent.CompletableFuture;

/**
 * A wait in real time that interrupts do not end. Closing it restores the thread's interrupt
 * status. For one thread.
 */
public final class BoundedWait implements AutoCloseable {
  private long deadlineNanos;
  private boolean interrupted = Thread.interrupted();

  /** A wait that ends after this time. */
  public BoundedWait(long limitNanos) {
    this.deadlineNanos = System.nanoTime() + limitNanos;
  }

  /** Sleeps for this time. Unlike the JDK's timeouts, it needs no other thread to wake up. */
  public static void sleep(long nanos) {
    try (BoundedWait wait = new BoundedWait(nanos)) {
      while (wait.leftNanos() > 0) {
        wait.step(new CompletableFuture<>(), Long.MAX_VALUE);
      }
    }
  }

  /** Moves the deadline to this time from now, unless it is earlier. */
  public void shortenTo(long limitNanos) {
    deadlineNanos -= Math.max(0, leftNanos() - limitNanos);
  }

  /** The time until the deadline; zero or less once it has passed. */
  public long leftNanos() {
    return deadlineNanos - System.nanoTime();
  }

  /** Whether the thread was interrupted before or during the wait. */
  public boolean wasInterrupted() {
    return interrupted;
  }

  /** Returns when {@code future} completes, on an interrupt, or after this time or the deadline. */
  public void step(CompletableFuture<?> future, long limitNanos) {
    try {
      boolean unused = FutureWait.atMost(future, Math.min(limitNanos, leftNanos()));
    } catch (InterruptedException e) {
      interrupted = true;
    }
  }

  @Override
  public void close() {
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
