// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import java.util.concurrent.CompletableFuture;

/** Where code of the application's runs that may take long, and be told to stop. Thread-safe. */
public interface WorkThreads {
  /**
   * Runs {@code work} on a thread of its own.
   *
   * @throws RuntimeException when there is no thread for it; then it does not run
   */
  Running start(Runnable work);

  /**
   * The same for work that ends with this call: {@code next} may have its thread, which is cheaper
   * than to wake another one.
   */
  default Running startNext(Runnable next) {
    return start(next);
  }

  /** Waits for an answer on such a thread; throws what the request failed with. */
  <T> T await(CompletableFuture<T> future) throws InterruptedException;

  /** Work that was started. */
  interface Running {
    /** Interrupts it, if it still runs; what its thread does afterwards is left alone. */
    void interrupt();

    /** Where it is now, for people; empty when it has ended. */
    String stack();
  }
}
