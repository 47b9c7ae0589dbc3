// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Application code on a thread of its own, so that it delays nothing else however long it takes. It
 * can be interrupted even before it has its thread. Thread-safe.
 */
public final class Task {
  /** Code that takes longer counts as hung. */
  public static final long HUNG_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final long sinceNanos;
  private WorkThreads.@Nullable Running thread;
  private boolean interrupted;
  private boolean hung;

  /** A task that has not started. */
  public Task(long nowNanos) {
    this.sinceNanos = nowNanos;
  }

  /** Starts {@code work}. Returns null, or why there is no thread for it; then it does not run. */
  public @Nullable Throwable start(Function<Runnable, WorkThreads.Running> threads, Runnable work) {
    WorkThreads.Running started;
    try {
      started = threads.apply(work);
    } catch (RuntimeException | Error noThread) {
      return noThread;
    }
    synchronized (this) {
      thread = started;
      if (interrupted) {
        started.interrupt();
      }
    }
    return null;
  }

  /** Interrupts the work, if it still runs. */
  public synchronized void interrupt() {
    interrupted = true;
    if (thread != null) {
      thread.interrupt();
    }
  }

  /** The time since the task was created. */
  public long ageNanos(long nowNanos) {
    return nowNanos - sinceNanos;
  }

  /** True once: at the first call after the task has exceeded the limit. */
  public synchronized boolean becomesHung(long nowNanos, long limitNanos) {
    boolean becomes = !hung && ageNanos(nowNanos) >= limitNanos;
    hung |= becomes;
    return becomes;
  }

  /** Interrupts the work, and returns its running time and stack trace. */
  public synchronized String interruptAsHung(long nowNanos) {
    String stack = thread == null ? "" : thread.stack();
    interrupt();
    long seconds = TimeUnit.NANOSECONDS.toSeconds(ageNanos(nowNanos));
    return "it has not returned after " + seconds + " s and was interrupted" + stack;
  }
}
