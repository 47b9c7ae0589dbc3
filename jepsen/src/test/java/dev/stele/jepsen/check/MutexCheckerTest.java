// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import java.util.List;
import org.junit.jupiter.api.Test;

final class MutexCheckerTest {
  @Test
  void rejectsExactlyTheOverlappingSectionsOfOneLock() {
    Operation first = Operation.ok(0, 3, 6, 0, new Action.Hold("a", 1));
    for (String lock : List.of("a", "b")) {
      for (int from = 0; from < 9; from++) {
        for (int to = from + 1; to < 10; to++) {
          Operation second = Operation.ok(1, from, to, 0, new Action.Hold(lock, 2));
          boolean overlap = lock.equals("a") && from < 6 && to > 3;
          assertThat(new MutexChecker().check(List.of(first, second), Checker.Limits.defaults()))
              .as("%s", second)
              .isInstanceOf(overlap ? Verdict.Anomalies.class : Verdict.Valid.class);
        }
      }
    }
  }
}
