// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The callbacks triggered by messages that arrived together. They are submitted as one task and run
 * sequentially, and the requests that they make are flushed together after the last one. Waking a
 * thread for each callback, and the transport thread for each request, would cost a busy client
 * most of its throughput.
 *
 * <p>A callback may still block. Its {@link ListenerExecutor} detects that, flushes the requests,
 * and moves the remaining callbacks to other threads. A callback that waits for one of the client's
 * futures does both itself, through {@link #beforeWaiting}.
 */
public final class CallbackBatch implements Runnable {
  /** The batch for the message that this thread is reading. */
  private static final ThreadLocal<@Nullable CallbackBatch> GATHERING = new ThreadLocal<>();

  /** The batch whose callbacks run on this thread. */
  private static final ThreadLocal<@Nullable CallbackBatch> RUNNING = new ThreadLocal<>();

  private final List<Runnable> callbacks = new ArrayList<>();
  private final AtomicInteger next = new AtomicInteger();
  private final Queue<Runnable> deferred = new ConcurrentLinkedQueue<>();
  private @Nullable CallbackExecutor executor;
  private @Nullable ListenerExecutor threads;

  private CallbackBatch() {}

  /** Reads a message and submits the callbacks that it triggers on this thread as one batch. */
  public static void gather(Runnable reader) {
    gather(null, reader);
  }

  /**
   * The same, but only for the tasks of {@code listeners}. If that is the user's executor, nothing
   * is batched: a listener may run on this thread and wait there for another callback.
   */
  public static void gatherFor(Executor listeners, Runnable reader) {
    if (listeners instanceof CallbackExecutor own) {
      gather(own, reader);
    } else {
      reader.run();
    }
  }

  private static void gather(@Nullable CallbackExecutor only, Runnable reader) {
    CallbackBatch batch = new CallbackBatch();
    batch.executor = only;
    GATHERING.set(batch);
    try {
      reader.run();
    } finally {
      GATHERING.remove();
      CallbackExecutor target = batch.executor;
      if (target != null && !batch.callbacks.isEmpty()) {
        target.execute(batch.callbacks.size() == 1 ? batch.callbacks.get(0) : batch);
      }
    }
  }

  /**
   * Whether {@code callback} joins the batch being collected for this executor.
   *
   * @param threads the threads on which the executor runs callbacks
   */
  static boolean takes(CallbackExecutor executor, ListenerExecutor threads, Runnable callback) {
    CallbackBatch batch = GATHERING.get();
    if (batch == null || (batch.executor != null && batch.executor != executor)) {
      return false;
    }
    batch.executor = executor;
    batch.threads = threads;
    batch.callbacks.add(callback);
    return true;
  }

  /**
   * Defers {@code task} until the batch that runs on this thread ends, blocks, or is checked by its
   * executor. The task may then run on any thread.
   *
   * @return false if no batch runs here; then nothing happens
   */
  public static boolean defer(Runnable task) {
    CallbackBatch batch = RUNNING.get();
    return batch != null && batch.deferred.add(task);
  }

  /** Call this before waiting, so that nothing in this thread's batch has to wait too. */
  public static void beforeWaiting() {
    CallbackBatch batch = RUNNING.get();
    if (batch != null && batch.threads != null) {
      batch.runDeferred();
      batch.handOn(batch.threads);
    }
  }

  /** Any thread. */
  void runDeferred() {
    for (Runnable task = deferred.poll(); task != null; task = deferred.poll()) {
      task.run();
    }
  }

  @Override
  public void run() {
    ListenerExecutor here = threads;
    if (here == null) {
      return;
    }
    here.began(this);
    RUNNING.set(this);
    try {
      for (Runnable callback = take(); callback != null; callback = take()) {
        callback.run();
      }
    } finally {
      RUNNING.remove();
      here.ended(this);
      // Callbacks remain only if one threw an exception.
      handOn(here);
      runDeferred();
    }
  }

  private @Nullable Runnable take() {
    int taken = next.getAndIncrement();
    return taken < callbacks.size() ? callbacks.get(taken) : null;
  }

  /** Gives each callback that has not begun to {@code others}. Any thread. */
  void handOn(Executor others) {
    for (Runnable callback = take(); callback != null; callback = take()) {
      others.execute(callback);
    }
  }
}
