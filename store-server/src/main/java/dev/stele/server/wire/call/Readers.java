// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** The small pool that reads the store. Its queue is bounded; further tasks are rejected. */
public final class Readers {
  private static final long STOP_TIMEOUT_SECONDS = 2;

  private Readers() {}

  public static ThreadPoolExecutor start(int threads) {
    return start("stele-reader-", threads, ApiSettings.READS_MAX);
  }

  /** A pool for other work that may take long. */
  public static ThreadPoolExecutor start(String name, int threads, int maxWaiting) {
    AtomicInteger number = new AtomicInteger();
    return new ThreadPoolExecutor(
        threads,
        threads,
        0,
        TimeUnit.SECONDS,
        new LinkedBlockingQueue<>(maxWaiting),
        task -> {
          Thread thread = new Thread(task, name + number.incrementAndGet());
          thread.setDaemon(true);
          return thread;
        });
  }

  /** Waits until the running tasks have ended. Afterwards the store may be closed. */
  public static void stop(ThreadPoolExecutor readers) {
    readers.shutdownNow();
    try {
      readers.awaitTermination(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
