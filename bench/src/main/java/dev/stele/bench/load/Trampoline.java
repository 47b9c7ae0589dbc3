// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs one turn after the other, never one inside another. If a turn requests the next one before
 * it returns, that one waits. So a driver whose futures complete at once does not fill the stack.
 */
final class Trampoline {
  private final AtomicInteger due = new AtomicInteger();
  private final Runnable turn;

  Trampoline(Runnable turn) {
    this.turn = turn;
  }

  /** Runs a turn here, or leaves it to the thread that runs one now. */
  void next() {
    if (due.getAndIncrement() == 0) {
      do {
        turn.run();
      } while (due.decrementAndGet() != 0);
    }
  }
}
