// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Runs application code that may take long and may be interrupted. Thread-safe. */
public interface WorkThreads {
  /**
   * Runs {@code work} on a thread of its own.
   *
   * @throws RuntimeException when there is no thread for it; then it does not run
   */
  Running start(Runnable work);

  /**
   * The same, called as the last action of a task: {@code next} may reuse its thread, which is
   * cheaper than waking another.
   */
  default Running startNext(Runnable next) {
    return start(next);
  }

  /** Waits for a response on a work thread; throws the request's failure. */
  <T> T await(CompletableFuture<T> future) throws InterruptedException;

  /**
   * Why work gets no thread; empty if it does. Never blocks.
   *
   * @param busyNanos how long running work may keep other work waiting
   */
  default Optional<String> obstacle(long nowNanos, long busyNanos) {
    return Optional.empty();
  }

  /**
   * Starts queued work without its executor, which may never do so. Call it only after the term has
   * ended, when that work skips the application's code. Never blocks.
   */
  default void flush() {}

  /** Whether some work has called {@link System#exit}. */
  default boolean isExiting() {
    return false;
  }

  /**
   * Whether there is work, and all of it waits for its owner to close: it has called this method,
   * or {@link System#exit}.
   */
  default boolean allWaitForClose() {
    return false;
  }

  /** Work that was started. */
  interface Running {
    /** Interrupts the work if it is still running. Later tasks on its thread are not affected. */
    void interrupt();

    /** The current stack trace, for diagnostics; empty once the work has ended. */
    String stack();
  }
}
