// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.FairQueue;
import dev.stele.server.port.Ticker;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Runs reads of unknown cost, and gives each caller an equal share of the time. Thread-safe. */
final class ScanExecutor {
  /** About the cost of a read of a few keys. */
  private static final long QUANTUM_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

  private record Task(String caller, Runnable read) {}

  private final FairQueue<String, Task> queue = new FairQueue<>(QUANTUM_NANOS);
  private final Executor threads;
  private final Ticker ticker;

  ScanExecutor(Executor threads, Ticker ticker) {
    this.threads = threads;
    this.ticker = ticker;
  }

  void execute(String caller, Runnable read) {
    synchronized (queue) {
      queue.add(caller, new Task(caller, read));
    }
    threads.execute(this::runNext);
  }

  boolean hasWaiting() {
    synchronized (queue) {
      return !queue.isEmpty();
    }
  }

  private void runNext() {
    Task task;
    synchronized (queue) {
      task = Objects.requireNonNull(queue.poll(), "each run was added with a task");
    }
    long beganNanos = ticker.nanos();
    task.read().run();
    long nanos = ticker.nanos() - beganNanos;
    synchronized (queue) {
      queue.charge(task.caller(), nanos);
    }
  }
}
