// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Calls;
import dev.stele.client.internal.concurrent.JvmExit;
import dev.stele.client.internal.controller.WorkThreads.Running;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Work threads backed by JVM threads. */
public final class SystemThreads implements WorkThreads {
  private static final long IDLE_SECONDS = 10;
  private static final int MAX_FRAMES = 40;

  /** After this many consecutive tasks, the thread yields to other tasks of the executor. */
  private static final int MAX_IN_ROW = 100;

  /** Work that waits this long for an executor that shows no sign of life is starved. */
  private static final long STARVED_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** How long work may wait behind that of other owners, which may take a minute. */
  private static final long SHARED_NANOS = Task.HUNG_NANOS * 3 / 2;

  /** The number of tasks that each executor is running, for all owners. */
  private static final Map<Executor, Integer> RUNNING = new ConcurrentHashMap<>();

  private static final ThreadLocal<@Nullable OnThread> CURRENT = new ThreadLocal<>();

  private final Executor executor;

  /** Work that is queued or running. */
  private final Set<OnThread> active = ConcurrentHashMap.newKeySet();

  private final AtomicLong starts = new AtomicLong();
  private volatile @Nullable Throwable rejection;
  private long starvationLimitNanos = STARVED_NANOS;
  private boolean starving;
  private long progressSeen = -1;
  private long seenNanos;

  /** Uses threads of this executor, one per concurrent task. */
  SystemThreads(Executor executor) {
    this.executor = executor;
  }

  /**
   * Uses daemon threads that exit when idle. The caller bounds their number. Virtual threads are
   * never preempted, so one that computes could stop all others.
   *
   * @param name prefix of the thread names
   */
  public static SystemThreads named(String name) {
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

  @Override
  public Running start(Runnable work) {
    OnThread running = new OnThread(work);
    active.add(running);
    try {
      executor.execute(running);
    } catch (RuntimeException | Error e) {
      active.remove(running);
      rejection = e;
      throw e;
    }
    rejection = null;
    return running;
  }

  @Override
  public Running startNext(Runnable next) {
    OnThread ending = CURRENT.get();
    if (ending == null
        || !active.contains(ending)
        || ending.next != null
        || ending.inRow == MAX_IN_ROW) {
      return start(next);
    }
    ending.next = new OnThread(next);
    ending.next.inRow = ending.inRow + 1;
    active.add(ending.next);
    return ending.next;
  }

  @Override
  public <T> T await(CompletableFuture<T> future) throws InterruptedException {
    return Calls.await(future);
  }

  @Override
  public Optional<String> obstacle(long nowNanos, long busyNanos) {
    boolean running = active.stream().anyMatch(task -> task.thread != null);
    boolean queued = active.stream().anyMatch(task -> task.thread == null);
    if (starves(queued, running, nowNanos, busyNanos)) {
      return Optional.of("its executor does not start its work");
    }
    if (running || queued || rejection == null) {
      return Optional.empty();
    }
    try {
      // No work is submitted while there is an obstacle, so only a probe can clear it.
      start(() -> {});
      return Optional.empty();
    } catch (RuntimeException | Error e) {
      return Optional.of("its executor rejects its work: " + e);
    }
  }

  /** Whether work has been queued for too long while the executor made no visible progress. */
  private synchronized boolean starves(
      boolean queued, boolean running, long nowNanos, long busyNanos) {
    long progress = queued ? progress() : -1;
    if (!queued || progress != progressSeen) {
      if (starving) {
        // The executor was only slow. Without a higher limit, no term might ever run its work.
        starvationLimitNanos = Math.max(starvationLimitNanos, 2 * (nowNanos - seenNanos));
      }
      progressSeen = progress;
      seenNanos = nowNanos;
    }
    long othersNanos = RUNNING.containsKey(executor) ? SHARED_NANOS : 0;
    long limitNanos =
        running ? busyNanos : Math.min(busyNanos, Math.max(starvationLimitNanos, othersNanos));
    starving = nowNanos - seenNanos >= limitNanos;
    return starving;
  }

  private long progress() {
    return starts.get()
        + (executor instanceof ThreadPoolExecutor pool ? pool.getCompletedTaskCount() : 0);
  }

  @Override
  public void flush() {
    List<OnThread> queued = active.stream().filter(task -> !task.started.get()).toList();
    if (!queued.isEmpty()) {
      Thread thread = new Thread(() -> queued.forEach(OnThread::run), "stele-client-flush");
      thread.setDaemon(true);
      thread.start();
    }
  }

  @Override
  public boolean isExiting() {
    return JvmExit.hasBegun() && active.stream().anyMatch(OnThread::isExiting);
  }

  @Override
  public boolean allWaitForClose() {
    OnThread caller = CURRENT.get();
    if (caller != null && active.contains(caller)) {
      caller.closes = true;
    }
    List<OnThread> all = List.copyOf(active);
    return !all.isEmpty() && all.stream().allMatch(task -> task.closes || task.isExiting());
  }

  /** Tracks the thread of a task, so that an interrupt never hits the next task on that thread. */
  private final class OnThread implements Runnable, Running {
    private final Runnable work;
    private final AtomicBoolean started = new AtomicBoolean();
    private @Nullable OnThread next;
    private int inRow;
    private volatile @Nullable Thread thread;
    private volatile boolean closes;
    private boolean interrupted;

    OnThread(Runnable work) {
      this.work = work;
    }

    @Override
    public void run() {
      RUNNING.merge(executor, 1, Integer::sum);
      try {
        for (OnThread now = this; now != null && !now.started.getAndSet(true); now = now.next) {
          CURRENT.set(now);
          try {
            now.runAlone();
          } catch (RuntimeException | Error e) {
            // Tasks report their own failures. Whatever this is, the next task must still run.
            LoggerFactory.getLogger(SystemThreads.class)
                .atError()
                .setCause(e)
                .log("a work thread of the controller kit failed: " + e);
          }
        }
      } finally {
        CURRENT.remove();
        RUNNING.computeIfPresent(executor, (same, count) -> count == 1 ? null : count - 1);
      }
    }

    boolean isExiting() {
      Thread runner = thread;
      return runner != null && JvmExit.blocks(runner);
    }

    private void runAlone() {
      starts.incrementAndGet();
      synchronized (this) {
        thread = Thread.currentThread();
        if (interrupted) {
          thread.interrupt();
        }
      }
      try {
        work.run();
      } finally {
        active.remove(this);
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
