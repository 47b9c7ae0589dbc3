// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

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

  /** Work that was started. */
  interface Running {
    /** Interrupts the work if it is still running. Later tasks on its thread are not affected. */
    void interrupt();

    /** The current stack trace, for diagnostics; empty once the work has ended. */
    String stack();
  }
}
