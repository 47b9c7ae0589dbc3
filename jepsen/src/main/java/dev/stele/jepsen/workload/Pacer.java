// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import java.util.concurrent.TimeUnit;

/** While it is on, limits a workload to one {@link Workload#act} per second. Thread-safe. */
final class Pacer {
  private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private boolean on;
  private long nextNanos = Long.MIN_VALUE;

  synchronized void set(boolean on) {
    this.on = on;
  }

  synchronized boolean tryBegin(long nowNanos) {
    if (on && nowNanos < nextNanos) {
      return false;
    }
    nextNanos = nowNanos + INTERVAL_NANOS;
    return true;
  }
}
