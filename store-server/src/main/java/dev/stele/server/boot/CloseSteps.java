// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The steps that close a node. If one fails, the others still run. The first failure is thrown at
 * the end, with the others as suppressed exceptions. Used by one thread.
 */
final class CloseSteps {
  private static final int MEMORY_RETRIES = 20;
  private static final long RETRY_NANOS = 250_000_000;

  private final Deque<Step> steps = new ArrayDeque<>();

  /** Something to undo. */
  interface Step {
    void run() throws Exception;
  }

  /** Adds a step before all others: what was opened last is closed first. */
  void first(Step step) {
    steps.addFirst(step);
  }

  /** Adds a step after all others. */
  CloseSteps then(Step step) {
    steps.addLast(step);
    return this;
  }

  /** Runs all steps, each once. */
  void run() {
    RuntimeException failure = null;
    while (!steps.isEmpty()) {
      failure = attempt(steps.removeFirst(), failure);
    }
    if (failure != null) {
      throw failure;
    }
  }

  /** The application of an embedded node may have filled the heap for a moment. */
  private static void persist(Step step) throws Exception {
    for (int retry = 0; retry < MEMORY_RETRIES; retry++) {
      try {
        step.run();
        return;
      } catch (OutOfMemoryError e) {
        LockSupport.parkNanos(RETRY_NANOS);
      }
    }
    step.run();
  }

  private static @Nullable RuntimeException attempt(Step step, @Nullable RuntimeException earlier) {
    try {
      persist(step);
      return earlier;
    } catch (Exception | Error e) {
      if (e instanceof InterruptedException) {
        Thread.currentThread().interrupt();
      }
      if (earlier == null) {
        return e instanceof RuntimeException plain ? plain : new IllegalStateException(e);
      }
      earlier.addSuppressed(e);
      return earlier;
    }
  }
}
