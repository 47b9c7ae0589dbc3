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
 * One thread for large reads, which runs them one after the other and makes way for small ones. If
 * a large read had to wait for a processor or the disk, then others have to wait for them too. So
 * the thread rests before the next large read, and longer the more of them are queued. Many large
 * reads together therefore take little more than a few do. On an idle machine the thread never
 * rests.
 */
public final class LowPriorityExecutor extends ThreadPoolExecutor {
  /** For each large read in the queue, the rest is this many times as long as the wait. */
  static final int RESTS_PER_WAIT = 2;

  /** The longest rest, so that large reads make progress on the busiest machine. */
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

    /** The processor time that this thread has used. */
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
