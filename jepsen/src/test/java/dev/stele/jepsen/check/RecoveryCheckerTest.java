// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.check.Checker.Checkers;
import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.ClusterCheckers.RecoveryChecker;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RecoveryCheckerTest {
  private static final Operation WRITTEN =
      Operation.ok(1, 10, 20, 1, new Action.Write("key", "value"));

  @Test
  void aNodeThatDoesNotComeBackAfterAFaultIsAnAnomaly() {
    Operation lost =
        new Operation(
            9,
            "operator",
            "",
            30,
            40,
            Outcome.FAILED,
            0,
            new Action.Fault("power"),
            "n1 has ended");
    Verdict verdict =
        Checkers.check("register", List.of(WRITTEN, lost), Limits.defaults()).overall();
    assertThat(verdict)
        .isInstanceOfSatisfying(
            Verdict.Anomalies.class,
            found ->
                assertThat(found.first().get(0).text()).startsWith("no comeback: n1 has ended"));
  }

  @Test
  void healedFaultFollowedByAWriteIsNoAnomaly() {
    Operation over = Operation.ok(9, 1, 5, 0, new Action.Fault("power"));
    assertThat(new RecoveryChecker().check(List.of(over, WRITTEN), Limits.defaults()).isValid())
        .isTrue();
  }

  @Test
  void deleteDoesNotCountAsRecovery() {
    Operation over = Operation.ok(9, 1, 5, 0, new Action.Fault("kill"));
    Operation deleted =
        Operation.ok(1, seconds(6) - 1, seconds(6), 1, new Action.Write("key", null));
    Operation written =
        Operation.ok(1, seconds(12) - 1, seconds(12), 2, new Action.Write("key", "value"));
    assertThat(
            new RecoveryChecker()
                .check(List.of(over, deleted, written), Limits.defaults())
                .isValid())
        .isFalse();
  }

  private static long seconds(int count) {
    return count * 1_000_000_000L;
  }
}
