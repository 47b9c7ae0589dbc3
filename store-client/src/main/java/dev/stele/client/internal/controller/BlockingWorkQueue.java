// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.WorkQueue;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.concurrent.SystemScheduler;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/** A blocking wrapper around a {@link KeyQueue}. */
public final class BlockingWorkQueue<K> implements WorkQueue<K> {
  private final KeyQueue<K> keys = new KeyQueue<>();
  private final Scheduler time;
  private final long origin;
  private boolean closed;

  BlockingWorkQueue(Scheduler time) {
    this.time = time;
    this.origin = time.nanoTime();
  }

  /** An empty queue on this machine's clock. */
  public static <K> WorkQueue<K> create() {
    // Its thread starts with the first delay that is scheduled, and this queue schedules none.
    return new BlockingWorkQueue<>(new SystemScheduler("stele-client-work-queue"));
  }

  private long now() {
    return time.nanoTime() - origin;
  }

  @Override
  public synchronized void add(K key, Lane lane, Duration in) {
    checkOpen();
    if (keys.size() >= MAX_KEYS) {
      throw new LimitExceededException(
          Reason.LIMIT_REACHED, "the work queue is full: it has " + MAX_KEYS + " keys", null, null);
    }
    long now = now();
    long delay = ApplicationCode.nanos(in);
    keys.add(key, lane, now + delay, now);
    notifyAll();
  }

  private void checkOpen() {
    if (closed) {
      throw new IllegalStateException("the queue is closed");
    }
  }

  @Override
  public synchronized Work<K> take() throws InterruptedException {
    while (true) {
      checkOpen();
      K key = keys.poll(now());
      if (key != null) {
        return new Taken(key);
      }
      OptionalLong next = keys.nextNanos();
      if (next.isPresent()) {
        TimeUnit.NANOSECONDS.timedWait(this, Math.max(1, next.getAsLong() - now()));
      } else {
        wait();
      }
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    keys.clear();
    time.close();
    notifyAll();
  }

  private synchronized void free(K key, boolean failed) {
    long now = now();
    if (failed && !closed) {
      long pause = KeyQueue.pauseNanos(keys.failed(key), time.random());
      keys.add(key, Lane.BULK, now + pause, now);
    } else {
      keys.succeeded(key);
    }
    keys.done(key, now);
    notifyAll();
  }

  /** A key that was taken. */
  private final class Taken implements Work<K> {
    private final K key;
    private boolean failed;
    private boolean free;

    Taken(K key) {
      this.key = key;
    }

    @Override
    public K key() {
      return key;
    }

    @Override
    public void retry() {
      failed = true;
    }

    @Override
    public void close() {
      synchronized (BlockingWorkQueue.this) {
        if (!free) {
          free = true;
          free(key, failed);
        }
      }
    }
  }
}
