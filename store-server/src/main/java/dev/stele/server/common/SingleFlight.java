// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Lets concurrent callers share one run of a task, so that its cost is bounded. Thread-safe. */
public final class SingleFlight<T> {
  private final Supplier<CompletableFuture<T>> task;
  private @Nullable CompletableFuture<T> running;

  public SingleFlight(Supplier<CompletableFuture<T>> task) {
    this.task = task;
  }

  /** The result of the run in progress, or of a new one. */
  public CompletableFuture<T> get() {
    CompletableFuture<Boolean> start = new CompletableFuture<>();
    CompletableFuture<T> result;
    synchronized (this) {
      if (running == null) {
        running = start.thenCompose(now -> task.get()).whenComplete((value, thrown) -> ended());
      }
      result = running;
    }
    // The task runs outside of the lock.
    start.complete(true);
    return result;
  }

  private synchronized void ended() {
    running = null;
  }
}
