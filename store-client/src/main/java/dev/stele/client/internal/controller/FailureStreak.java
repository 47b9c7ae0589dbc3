// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.Problem;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The jobs that have failed since the last one succeeded. Many of them suggest an outage, so new
 * items are then taken ever more slowly: the rest of the queue stays idle for later, or for another
 * process. Taking never stops, because the failures may be the items' own. Thread-safe.
 */
final class FailureStreak {
  /** This many items more than the concurrency may fail without a delay. */
  private static final int TOLERATED = 10;

  private static final long DELAY_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long MAX_DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** This many items that are given up in a row are a problem of the workers. */
  private static final int REPORTED = 3;

  private static final long REPORT_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final int concurrency;
  private final Scheduler time;
  private final Set<PoolItem> failing = new HashSet<>();
  private long takenNanos;
  private int givenUp;
  private long givenUpNanos;
  private String cause = "";

  FailureStreak(int concurrency, Scheduler time) {
    this.concurrency = concurrency;
    this.time = time;
  }

  synchronized void taken() {
    takenNanos = time.nanoTime();
  }

  synchronized void failed(PoolItem item) {
    failing.add(item);
  }

  synchronized void settled(PoolItem item) {
    failing.remove(item);
  }

  synchronized void succeeded() {
    failing.clear();
    givenUp = 0;
  }

  synchronized void gaveUp(String reason) {
    givenUp = Math.min(givenUp, Integer.MAX_VALUE - 1) + 1;
    givenUpNanos = time.nanoTime();
    cause = reason;
  }

  /** How long to wait before taking another item. */
  synchronized long delayNanos() {
    long delay = (failing.size() - concurrency - TOLERATED) * DELAY_STEP_NANOS;
    return delay <= 0 ? 0 : Math.min(delay, MAX_DELAY_NANOS) - (time.nanoTime() - takenNanos);
  }

  /** With few attempts, no item fails for long enough to show in the status. */
  synchronized Optional<Problem> problem() {
    return givenUp >= REPORTED && time.nanoTime() - givenUpNanos < REPORT_NANOS
        ? Optional.of(new Problem("finish any item", givenUp, cause))
        : Optional.empty();
  }
}
