// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.internal.concurrent.Scheduler;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The short time for which a replica that starts from a file waits for the store. A file always
 * loads first, so a short-lived program would otherwise see nothing newer, and one that a cached
 * setting crashes would never see the fix. Thread-safe.
 */
final class Startup {
  /** The longest wait, including the jitter before the watch. */
  static final long MAX_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** After a node has failed, the others get this long. */
  static final long AFTER_FAILURE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Scheduler time;
  private final ViewPublisher publisher;
  private final Outage outage;
  private final AtomicBoolean ending = new AtomicBoolean();
  private final CountDownLatch over = new CountDownLatch(1);
  private volatile Runnable onEnd = () -> {};
  private volatile boolean fromFile;
  private boolean expectsResponse = true;

  Startup(Scheduler time, ViewPublisher publisher, Outage outage) {
    this.outage = outage;
    this.publisher = publisher;
    this.time = time;
  }

  void onEnd(Runnable action) {
    onEnd = action;
  }

  /** Call before readers can see a file's state. */
  void begin() {
    if (!fromFile) {
      publisher.hold();
      fromFile = true;
      endAfter(MAX_NANOS);
    }
  }

  boolean isWaiting() {
    return fromFile && over.getCount() > 0;
  }

  void endAfter(long nanos) {
    if (isWaiting()) {
      time.schedule(nanos, this::timeOut);
    }
  }

  private void timeOut() {
    synchronized (this) {
      if (expectsResponse) {
        outage.observedBy(this);
      }
    }
    end();
  }

  /** Call once the files are loaded. */
  void skipDuringOutage() {
    if (isWaiting() && outage.isOngoing()) {
      end();
    }
  }

  synchronized void storeResponded() {
    expectsResponse = false;
    outage.end();
  }

  void close() {
    synchronized (this) {
      expectsResponse = false;
      outage.closed(this);
    }
    end();
  }

  /** The wait is over once the publisher has chosen a state. */
  void end() {
    if (ending.compareAndSet(false, true)) {
      if (fromFile) {
        publisher.release(this::finish);
      } else {
        finish();
      }
    }
  }

  private void finish() {
    over.countDown();
    onEnd.run();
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
