// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class TimerQueueTest {

  private final TimerQueue<Named> queue = new TimerQueue<>();
  private final Named first = new Named("first");
  private final Named second = new Named("second");
  private final Named third = new Named("third");

  private static final class Named extends TimerQueue.Timer {
    private final String name;

    Named(String name) {
      this.name = name;
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /** The ticker overflows while these timers wait. */
  private static long in(long nanos) {
    return Long.MAX_VALUE - 5 + nanos;
  }

  private List<Named> due(long now) {
    List<Named> due = new ArrayList<>();
    for (var next = queue.pollDue(now); next.isPresent(); next = queue.pollDue(now)) {
      due.add(next.get());
    }
    return due;
  }

  @Test
  void timersComeInTheOrderInWhichTheyAreDue() {
    queue.schedule(third, in(10));
    queue.schedule(first, in(1));
    queue.schedule(second, in(1));
    assertThat(due(in(0))).isEmpty();
    assertThat(due(in(1))).containsExactly(first, second);
    assertThat(due(in(9))).isEmpty();
    assertThat(due(in(10))).containsExactly(third);
  }

  @Test
  void aTimerIsDueOnceHoweverOftenItIsScheduled() {
    queue.schedule(first, in(1));
    queue.schedule(first, in(3));
    assertThat(due(in(2))).isEmpty();
    assertThat(due(in(3))).containsExactly(first);
    assertThat(due(in(4))).isEmpty();
  }

  @Test
  void hastenMovesOnlyTimersScheduledLater() {
    queue.schedule(first, in(3));
    queue.schedule(second, in(1));
    queue.hasten(first, in(2));
    queue.hasten(second, in(2));
    queue.hasten(third, in(0));
    assertThat(due(in(1))).containsExactly(second);
    assertThat(due(in(2))).containsExactly(first);
    assertThat(due(in(9))).isEmpty();
  }

  @Test
  void cancelledTimerNeverFires() {
    queue.schedule(first, in(0));
    queue.cancel(first);
    queue.cancel(second);
    assertThat(due(in(9))).isEmpty();
    queue.schedule(first, in(0));
    assertThat(due(in(0))).containsExactly(first);
  }
}
