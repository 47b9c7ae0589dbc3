// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Calls;
import dev.stele.client.internal.controller.WorkThreads.Running;
import dev.stele.client.internal.log.Log;
import java.lang.reflect.Method;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Work threads backed by JVM threads. */
public final class SystemThreads implements WorkThreads {
  private static final Log LOG = Log.of(SystemThreads.class);
  private static final long IDLE_SECONDS = 10;
  private static final int MAX_FRAMES = 40;

  /** After this many consecutive tasks, the thread yields to other tasks of the executor. */
  private static final int MAX_IN_ROW = 100;

  private final Executor executor;

  /** Uses threads of this executor, one per concurrent task. */
  SystemThreads(Executor executor) {
    this.executor = executor;
  }

  /**
   * Uses virtual threads if the JVM has them, otherwise daemon threads that exit when idle. The
   * caller bounds their number.
   *
   * @param name prefix of the thread names
   */
  public static SystemThreads named(String name) {
    ThreadFactory virtual = virtual(name);
    if (virtual != null) {
      return new SystemThreads(work -> virtual.newThread(work).start());
    }
    AtomicInteger number = new AtomicInteger();
    return new SystemThreads(
        new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            work -> {
              Thread thread = new Thread(work, name + number.incrementAndGet());
              thread.setDaemon(true);
              return thread;
            }));
  }

  /**
   * {@code Thread.ofVirtual().name(name, 1).factory()}, which the targeted Java release cannot call
   * directly.
   */
  private static @Nullable ThreadFactory virtual(String name) {
    try {
      Object builder = Thread.class.getMethod("ofVirtual").invoke(null);
      Class<?> type = Class.forName("java.lang.Thread$Builder");
      Method named = type.getMethod("name", String.class, long.class);
      return (ThreadFactory) type.getMethod("factory").invoke(named.invoke(builder, name, 1L));
    } catch (ReflectiveOperationException older) {
      return null;
    }
  }

  @Override
  public Running start(Runnable work) {
    OnThread running = new OnThread(work);
    executor.execute(running);
    return running;
  }

  @Override
  public Running startNext(Runnable next) {
    OnThread ending = OnThread.CURRENT.get();
    if (ending == null || ending.next != null || ending.inRow == MAX_IN_ROW) {
      return start(next);
    }
    ending.next = new OnThread(next);
    ending.next.inRow = ending.inRow + 1;
    return ending.next;
  }

  @Override
  public <T> T await(CompletableFuture<T> future) throws InterruptedException {
    return Calls.await(future);
  }

  /** Tracks the thread of a task, so that an interrupt never hits the next task on that thread. */
  private static final class OnThread implements Runnable, Running {
    private static final ThreadLocal<@Nullable OnThread> CURRENT = new ThreadLocal<>();

    private final Runnable work;
    private @Nullable OnThread next;
    private int inRow;
    private @Nullable Thread thread;
    private boolean interrupted;

    OnThread(Runnable work) {
      this.work = work;
    }

    @Override
    public void run() {
      try {
        for (OnThread now = this; now != null; now = now.next) {
          CURRENT.set(now);
          try {
            now.runAlone();
          } catch (RuntimeException | Error e) {
            // Tasks report their own failures. Whatever this is, the next task must still run.
            LOG.atError().setCause(e).log("a work thread of the controller kit failed: " + e);
          }
        }
      } finally {
        CURRENT.remove();
      }
    }

    private void runAlone() {
      synchronized (this) {
        thread = Thread.currentThread();
        if (interrupted) {
          thread.interrupt();
        }
      }
      try {
        work.run();
      } finally {
        synchronized (this) {
          thread = null;
          Thread.interrupted();
        }
      }
    }

    @Override
    public synchronized void interrupt() {
      interrupted = true;
      if (thread != null) {
        thread.interrupt();
      }
    }

    @Override
    public synchronized String stack() {
      StringBuilder text = new StringBuilder();
      if (thread != null) {
        StackTraceElement[] frames = thread.getStackTrace();
        for (int i = 0; i < Math.min(MAX_FRAMES, frames.length); i++) {
          text.append("\n\tat ").append(frames[i]);
        }
      }
      return text.toString();
    }
  }
}
