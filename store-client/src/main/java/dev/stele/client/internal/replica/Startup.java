// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.internal.concurrent.Scheduler;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * The short time for which a replica that starts from a file waits for the store. A file always
 * loads first, so a short-lived program would otherwise see nothing newer. Thread-safe.
 */
final class Startup {
  /** The longest wait, including the jitter before the watch. */
  static final long MAX_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** After a node has failed, the others get this long. */
  static final long AFTER_FAILURE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Scheduler time;
  private final CountDownLatch over = new CountDownLatch(1);
  private volatile Runnable onEnd = () -> {};
  private volatile boolean fromFile;

  Startup(Scheduler time) {
    this.time = time;
  }

  void onEnd(Runnable action) {
    onEnd = action;
  }

  /** Call with true before readers can see a file's state. */
  void setFromFile(boolean value) {
    fromFile = value;
  }

  boolean isWaiting() {
    return fromFile && over.getCount() > 0;
  }

  void endAfter(long nanos) {
    if (isWaiting()) {
      time.schedule(nanos, this::end);
    }
  }

  void end() {
    if (over.getCount() > 0) {
      over.countDown();
      onEnd.run();
    }
  }

  /** Waits for the end. An interrupt ends this call, and stays set. */
  void await(long nanos) {
    try {
      if (isWaiting()) {
        boolean unused = over.await(Math.min(nanos, MAX_NANOS), TimeUnit.NANOSECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
