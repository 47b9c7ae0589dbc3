// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import dev.stele.client.internal.log.Log;
import java.util.concurrent.Executor;

/**
 * Runs everything that may lead to the user's own code: on the executor that the user named, or on
 * threads of the client's own. It never refuses a task.
 */
public final class CallbackExecutor implements Executor {
  private static final Log LOG = Log.of(CallbackExecutor.class);

  private final Executor executor;

  /** Runs callbacks on {@code executor}. */
  public CallbackExecutor(Executor executor) {
    this.executor = executor;
  }

  @Override
  public void execute(Runnable task) {
    if (executor instanceof ListenerExecutor own && CallbackBatch.takes(this, own, task)) {
      return;
    }
    try {
      executor.execute(task);
    } catch (RuntimeException | Error e) {
      // The user's executor is shut down or has no thread, but the user may still wait for this:
      // better on this thread than never.
      LOG.atWarn()
          .setCause(e)
          .log("the callback executor rejected a callback, so it runs on this thread");
      task.run();
    }
  }

  /**
   * Returns the same clock, whose tasks run as callbacks, so that a user's code in them cannot
   * delay other timers.
   */
  public Scheduler on(Scheduler clock) {
    return new Scheduler() {
      @Override
      public long nanoTime() {
        return clock.nanoTime();
      }

      @Override
      public long wallMicros() {
        return clock.wallMicros();
      }

      @Override
      public double random() {
        return clock.random();
      }

      @Override
      public void schedule(long delayNanos, Runnable task) {
        clock.schedule(delayNanos, () -> execute(task));
      }

      @Override
      public void close() {
        clock.close();
      }
    };
  }
}
