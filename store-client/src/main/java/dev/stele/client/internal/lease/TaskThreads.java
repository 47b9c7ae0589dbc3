// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.internal.concurrent.ListenerExecutor;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The threads of listeners and tasks. They are daemons, start when they are needed, and end by
 * themselves.
 */
final class TaskThreads {
  /** How many tasks run at a time. */
  static final int MAX_TASKS = 1_000;

  private static final long IDLE_SECONDS = 1;

  private final Executor listeners;
  private final Executor tasks;

  TaskThreads() {
    this.listeners = new ListenerExecutor("stele-client-lease-");
    this.tasks =
        new ThreadPoolExecutor(
            0,
            MAX_TASKS,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            new Named("stele-client-lease-task-"));
  }

  TaskThreads(Executor listeners, Executor tasks) {
    this.listeners = listeners;
    this.tasks = tasks;
  }

  Executor listeners() {
    return listeners;
  }

  /** Runs tasks; refuses more than {@link #MAX_TASKS}. */
  Executor tasks() {
    return tasks;
  }

  private static final class Named implements java.util.concurrent.ThreadFactory {
    private final String prefix;
    private final AtomicInteger number = new AtomicInteger();

    Named(String prefix) {
      this.prefix = prefix;
    }

    @Override
    public Thread newThread(Runnable task) {
      Thread thread = new Thread(task, prefix + number.incrementAndGet());
      thread.setDaemon(true);
      return thread;
    }
  }
}
