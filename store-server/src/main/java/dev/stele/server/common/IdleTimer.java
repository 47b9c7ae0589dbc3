// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Repeats a task, and does so less often while the task is idle and no event has come. */
public final class IdleTimer {
  public static final Duration INTERVAL = Duration.ofMillis(200);

  /** Bounds the delay of a change that has no event. */
  static final Duration IDLE_INTERVAL = Duration.ofSeconds(1);

  private final ScheduledExecutorService thread;
  private final BooleanSupplier task;
  private boolean idle = true;
  private volatile boolean resumed;
  private boolean cancelled;
  private @Nullable ScheduledFuture<?> timer;

  /**
   * @param task returns whether it is idle
   */
  public IdleTimer(ScheduledExecutorService thread, BooleanSupplier task) {
    this.thread = thread;
    this.task = task;
  }

  /** Starts the timer, or returns to the short interval. Any thread; never blocks. */
  public void resume() {
    // Read first: a busy node calls this from many threads.
    if (!resumed) {
      resumed = true;
      setIdle(false);
    }
  }

  public synchronized void cancel() {
    cancelled = true;
    if (timer != null) {
      timer.cancel(false);
    }
  }

  private void run() {
    boolean hadEvent = resumed;
    resumed = false;
    setIdle(task.getAsBoolean() && !hadEvent);
  }

  private synchronized void setIdle(boolean now) {
    if (now == idle || cancelled || (now && resumed)) {
      return;
    }
    idle = now;
    if (timer != null) {
      timer.cancel(false);
    }
    Duration interval = now ? IDLE_INTERVAL : INTERVAL;
    try {
      timer = WorkerThread.repeat(thread, interval, interval, this::run);
    } catch (RejectedExecutionException closed) {
      timer = null;
    }
  }
}
