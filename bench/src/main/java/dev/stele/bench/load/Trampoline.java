// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs turns one after another, never nested. If a turn requests the next one before it returns,
 * that one is deferred. So a driver whose futures complete synchronously does not overflow the
 * stack.
 */
final class Trampoline {
  private final AtomicInteger due = new AtomicInteger();
  private final Runnable turn;

  Trampoline(Runnable turn) {
    this.turn = turn;
  }

  /** Runs a turn on this thread, or leaves it to the thread that is already running one. */
  void next() {
    if (due.getAndIncrement() == 0) {
      do {
        turn.run();
      } while (due.decrementAndGet() != 0);
    }
  }
}
