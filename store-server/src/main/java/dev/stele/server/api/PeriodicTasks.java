// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.common.IdleTimer;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs periodic tasks from one timer. With a timer each, they would wake the thread in turn. */
final class PeriodicTasks {
  static final Duration TICK = IdleTimer.INTERVAL;

  private static final Logger LOG = LoggerFactory.getLogger(PeriodicTasks.class);

  private final List<Task> tasks = new ArrayList<>();
  private long ticks = -1;
  private long tickedNanos = Ticker.SYSTEM.nanos();

  private record Task(long period, BooleanSupplier isBusy, Runnable work) {}

  /** Call this before {@link #start}. The period is rounded down to whole ticks. */
  PeriodicTasks every(Duration period, Runnable work) {
    tasks.add(new Task(Math.max(1, period.dividedBy(TICK)), () -> false, work));
    return this;
  }

  /** Runs {@code work} at each tick, and also halfway to the next one if {@code isBusy}. */
  PeriodicTasks often(BooleanSupplier isBusy, Runnable work) {
    tasks.add(new Task(1, isBusy, work));
    return this;
  }

  /** Runs each task now, and then periodically: only once a second while {@code isIdle}. */
  IdleTimer start(ScheduledExecutorService thread, BooleanSupplier isIdle) {
    thread.execute(() -> tick(1));
    IdleTimer timer =
        new IdleTimer(
            thread,
            () -> {
              long now = Ticker.SYSTEM.nanos();
              tick(Math.max(1, (now - tickedNanos) / TICK.toNanos()));
              tickedNanos = now;
              scheduleBusy(thread);
              return isIdle.getAsBoolean()
                  && tasks.stream().noneMatch(it -> it.isBusy().getAsBoolean());
            });
    timer.resume();
    return timer;
  }

  /** Runs each task once that was due in the last {@code elapsed} ticks. */
  void tick(long elapsed) {
    ticks += elapsed;
    for (Task task : tasks) {
      if (ticks % task.period() < elapsed) {
        run(task);
      }
    }
  }

  private void scheduleBusy(ScheduledExecutorService timer) {
    for (Task task : tasks) {
      if (task.isBusy().getAsBoolean()) {
        ScheduledFuture<?> unused =
            timer.schedule(() -> run(task), TICK.toNanos() / 2, TimeUnit.NANOSECONDS);
      }
    }
  }

  private static void run(Task task) {
    try {
      task.work().run();
    } catch (RuntimeException e) {
      LOG.error("a periodic task of the API server failed, and will run again", e);
    } catch (Error e) {
      WorkerThread.report(e);
    }
  }
}
