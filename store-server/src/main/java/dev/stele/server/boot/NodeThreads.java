// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.Uninterruptibles;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.logging.LogManager;
import org.jspecify.annotations.Nullable;

/**
 * The threads of one node. A thread joins its creator's group, and a node opens on a thread of this
 * one. So it also has the threads that Ratis and Netty start, and learns of every death among them.
 */
final class NodeThreads extends ThreadGroup {
  private static final Duration END_TIMEOUT = Duration.ofSeconds(3);

  /** Netty starts it when an event loop ends. It exits a second after its last task. */
  private static final String NETTY_THREAD = "globalEventExecutor";

  /** A library of the application, such as its log, may start threads in this group too. */
  private final String[] ownNames;

  private volatile Thread.@Nullable UncaughtExceptionHandler deaths;

  /**
   * @param deaths is called for each uncaught exception; it must work without free memory
   */
  NodeThreads(String nodeId, Thread.UncaughtExceptionHandler deaths) {
    super(applicationGroup(), "stele-" + nodeId);
    ownNames = new String[] {"stele-", nodeId + "@", nodeId + "-", "JvmPauseMonitor"};
    this.deaths = deaths;
    // gRPC would initialize it on a thread of the node, and its shutdown hook would hold this
    // group.
    LogManager unused = LogManager.getLogManager();
  }

  /** The caller's group, unless a thread of another node is starting this one. */
  private static ThreadGroup applicationGroup() {
    ThreadGroup found = Thread.currentThread().getThreadGroup();
    for (ThreadGroup group = found; group != null; group = group.getParent()) {
      if (group instanceof NodeThreads) {
        found = group.getParent();
      }
    }
    return found;
  }

  /** Creates a daemon that holds no thread-local or class loader of the caller. */
  Thread newThread(String name, Runnable task) {
    Thread thread = new Thread(this, task, name, 0, false);
    thread.setDaemon(true);
    thread.setContextClassLoader(NodeThreads.class.getClassLoader());
    return thread;
  }

  /**
   * Runs {@code task} on a thread of this group, and waits for it even if interrupted. The caller's
   * thread then holds no thread-local of the node's libraries.
   */
  <T> T call(String name, Supplier<T> task) {
    if (parentOf(Thread.currentThread().getThreadGroup())) {
      return task.get();
    }
    FutureTask<T> result = new FutureTask<>(task::get);
    Thread thread = newThread(name, result);
    // Some of Ratis's threads inherit this, and so keep the JVM of a main thread's node running.
    thread.setDaemon(Thread.currentThread().isDaemon());
    try {
      thread.start();
    } catch (OutOfMemoryError noThread) {
      return task.get();
    }
    Uninterruptibles.joinUninterruptibly(thread);
    try {
      return Uninterruptibles.getUninterruptibly(result);
    } catch (ExecutionException e) {
      Throwables.throwIfUnchecked(e.getCause());
      throw new IllegalStateException(e);
    }
  }

  @Override
  public void uncaughtException(Thread thread, Throwable cause) {
    Thread.UncaughtExceptionHandler handler = deaths;
    if (handler != null && isOwn(thread)) {
      handler.uncaughtException(thread, cause);
    } else {
      super.uncaughtException(thread, cause);
    }
  }

  private boolean isOwn(Thread thread) {
    for (String name : ownNames) {
      if (thread.getName().startsWith(name)) {
        return true;
      }
    }
    return false;
  }

  /** From now on a death is no fault, and is handled like that of any thread of the program. */
  void stopReporting() {
    deaths = null;
  }

  /**
   * Waits a bounded time for the threads of a closed node to end.
   *
   * @param shared also for Netty's thread, which all nodes of the JVM use
   */
  void awaitEnd(boolean shared) {
    long deadlineNanos = System.nanoTime() + END_TIMEOUT.toNanos();
    // Twice, because the end of an event loop starts Netty's thread.
    for (int pass = 0; pass < 2; pass++) {
      for (Thread thread : others()) {
        if (isOwn(thread) || (shared && thread.getName().startsWith(NETTY_THREAD))) {
          Uninterruptibles.joinUninterruptibly(
              thread, deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
      }
    }
  }

  private List<Thread> others() {
    Thread[] threads = new Thread[2 * activeCount() + 1];
    return Arrays.stream(threads, 0, enumerate(threads))
        .filter(thread -> !thread.equals(Thread.currentThread()))
        .toList();
  }
}
