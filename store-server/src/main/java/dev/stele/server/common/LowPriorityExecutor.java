// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.port.Ticker;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * One thread that runs large reads sequentially and yields to small ones. If a large read had to
 * wait for a CPU or the disk, other work is waiting for them too. So the thread sleeps before the
 * next large read, and sleeps longer the more are queued. Many large reads therefore use little
 * more capacity than a few do. On an idle machine the thread never sleeps.
 */
public final class LowPriorityExecutor extends ThreadPoolExecutor {
  /** For each queued large read, the thread sleeps this multiple of the time it had to wait. */
  static final int RESTS_PER_WAIT = 2;

  /** The longest sleep, so that large reads make progress even on the busiest machine. */
  static final long MAX_REST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private final Clocks clocks;
  private long begunNanos;
  private long begunCpuNanos;

  /**
   * The thread starts with the first read.
   *
   * @param name of the thread
   */
  public LowPriorityExecutor(String name) {
    this(name, new SystemClocks());
  }

  LowPriorityExecutor(String name, Clocks clocks) {
    super(1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), WorkerThread.named(name));
    this.clocks = clocks;
  }

  /** The clocks of the thread. Tests replace them. */
  interface Clocks {
    long nanos();

    /** The CPU time that this thread has used. */
    long cpuNanos();

    void rest(long nanos);
  }

  private static final class SystemClocks implements Clocks {
    @Override
    public long nanos() {
      return Ticker.SYSTEM.nanos();
    }

    @Override
    public long cpuNanos() {
      return THREADS.isCurrentThreadCpuTimeSupported()
          ? THREADS.getCurrentThreadCpuTime()
          : nanos();
    }

    @Override
    public void rest(long nanos) {
      LockSupport.parkNanos(nanos);
    }
  }

  @Override
  protected void beforeExecute(Thread thread, Runnable read) {
    begunNanos = clocks.nanos();
    begunCpuNanos = clocks.cpuNanos();
  }

  @Override
  protected void afterExecute(Runnable read, @Nullable Throwable thrown) {
    long waited = clocks.nanos() - begunNanos - (clocks.cpuNanos() - begunCpuNanos);
    if (waited > 0 && !isShutdown()) {
      long reads = 1L + getQueue().size();
      clocks.rest(Math.min(MAX_REST_NANOS, waited * RESTS_PER_WAIT * reads));
    }
  }
}
