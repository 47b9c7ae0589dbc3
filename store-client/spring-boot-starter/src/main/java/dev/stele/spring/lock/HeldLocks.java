// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import java.util.concurrent.TimeUnit;

/**
 * Counts an adapter's held locks. At shutdown, Spring interrupts their holders without waiting for
 * them, and would close the client before they unlock. Thread-safe.
 */
final class HeldLocks {
  private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

  private long count;

  synchronized void locked() {
    count++;
  }

  synchronized void unlocked() {
    count = Math.max(0, count - 1);
    notifyAll();
  }

  /** Waits up to 3 s until no lock is held. */
  synchronized void awaitNone() {
    long deadline = System.nanoTime() + WAIT_NANOS;
    try {
      for (long left = WAIT_NANOS; count > 0 && left > 0; left = deadline - System.nanoTime()) {
        TimeUnit.NANOSECONDS.timedWait(this, left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
