// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.user;

import dev.stele.server.common.FairQueue;
import dev.stele.server.common.SharedSlots;
import dev.stele.server.core.auth.Share;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Runs tasks on one thread. Their owners take turns, and each has a share of the queue.
 * Thread-safe.
 */
final class TurnQueue {
  private final SharedSlots slots;
  private final ThreadPoolExecutor thread;

  private final FairQueue<Share, Task> queue = new FairQueue<>(1);

  private record Task(Share share, Runnable work) {}

  TurnQueue(int capacity, ThreadFactory threads) {
    slots = new SharedSlots(capacity);
    // The slots bound this queue.
    thread =
        new ThreadPoolExecutor(0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), threads);
  }

  /**
   * @throws RejectedExecutionException if the share is used up, or after {@link #close}
   */
  synchronized void execute(Share share, Runnable task) {
    if (thread.isShutdown() || !slots.tryTake(share)) {
      throw new RejectedExecutionException();
    }
    queue.add(share, new Task(share, task));
    thread.execute(() -> next().run());
  }

  private synchronized Runnable next() {
    Task task = Objects.requireNonNull(queue.poll());
    queue.charge(task.share(), 1);
    slots.giveBack(task.share());
    return task.work();
  }

  boolean isClosed() {
    return thread.isShutdown();
  }

  /** Queued tasks still run. */
  synchronized void close() {
    thread.shutdown();
  }
}
