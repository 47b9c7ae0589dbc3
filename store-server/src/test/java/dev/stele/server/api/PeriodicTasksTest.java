// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class PeriodicTasksTest {
  @Test
  void eachTaskKeepsItsPeriodEvenIfAnotherFails() {
    StringBuilder runs = new StringBuilder();
    PeriodicTasks tasks =
        new PeriodicTasks()
            .every(
                PeriodicTasks.TICK.multipliedBy(3),
                () -> {
                  runs.append('a');
                  throw new IllegalStateException("expected by the test");
                })
            .every(PeriodicTasks.TICK, () -> runs.append('b'));

    for (int i = 0; i < 4; i++) {
      tasks.tick(1);
    }

    assertThat(runs).hasToString("abbbab");

    runs.setLength(0);
    tasks.tick(2);
    tasks.tick(2);
    tasks.tick(7);
    assertThat(runs).as("after skipped ticks").hasToString("babab");
  }
}
