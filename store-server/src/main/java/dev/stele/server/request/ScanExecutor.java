// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.FairQueue;
import dev.stele.server.port.Ticker;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Runs reads of unknown cost, and gives each caller an equal share of the time. A caller uses one
 * thread at a time, so that its scans cannot occupy them all. Thread-safe.
 */
final class ScanExecutor {
  /** About the cost of a read of a few keys. */
  private static final long QUANTUM_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

  private record Task(String caller, Runnable read) {}

  private final FairQueue<String, Task> queue = new FairQueue<>(QUANTUM_NANOS);

  /** For each caller that has a read in {@link #queue} or running: its later reads. */
  private final Map<String, Queue<Runnable>> later = new HashMap<>();

  private int waiting;
  private final Executor threads;
  private final Ticker ticker;

  ScanExecutor(Executor threads, Ticker ticker) {
    this.threads = threads;
    this.ticker = ticker;
  }

  void execute(String caller, Runnable read) {
    synchronized (queue) {
      waiting++;
      Queue<Runnable> own = later.get(caller);
      if (own != null) {
        own.add(read);
        return;
      }
      later.put(caller, new ArrayDeque<>(0));
      queue.add(caller, new Task(caller, read));
    }
    threads.execute(this::runNext);
  }

  boolean hasWaiting() {
    synchronized (queue) {
      return waiting > 0;
    }
  }

  /** Each run serves one read, and then one more for each that it adds to the queue. */
  private void runNext() {
    boolean added = true;
    while (added) {
      Task task;
      synchronized (queue) {
        task = Objects.requireNonNull(queue.poll(), "each run was added with a task");
        waiting--;
      }
      long beganNanos = ticker.nanos();
      try {
        task.read().run();
      } finally {
        added = finish(task.caller(), ticker.nanos() - beganNanos);
      }
    }
  }

  /** Returns whether it added the caller's next read to the queue. */
  private boolean finish(String caller, long nanos) {
    synchronized (queue) {
      Runnable next = later.get(caller).poll();
      if (next == null) {
        later.remove(caller);
      } else {
        queue.add(caller, new Task(caller, next));
      }
      queue.charge(caller, nanos);
      return next != null;
    }
  }
}
