// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.LinearizabilityChecker.RegisterModel;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.statistics.Statistics;
import org.junit.jupiter.api.Test;

final class LinearizationSearchTest {
  private static final RegisterModel MODEL = new RegisterModel(null);
  private static final LinearizabilityChecker<?> JUDGE =
      new LinearizabilityChecker<>("register", MODEL);
  private static final int KEY_CHOICES = 3;

  /** Leaves out what {@link LinearizationSearch} leaves out for speed: it tries every order. */
  @Property(tries = 5_000)
  void agreesWithBruteForceSearch(@ForAll long seed) {
    List<Operation> history = anyHistory(new Random(seed));
    boolean isLinearizable = hasOrder(history, MODEL.initial());
    Statistics.collect(isLinearizable);
    assertThat(JUDGE.check(history, Limits.defaults()).isValid())
        .as("%s", history)
        .isEqualTo(isLinearizable);
  }

  /** Answers by chance, of which some make sense. */
  private static List<Operation> anyHistory(Random random) {
    List<Operation> history = new ArrayList<>();
    int size = 2 + random.nextInt(6);
    for (int i = 0; i < size; i++) {
      long call = random.nextInt(12);
      long end = call + 1 + random.nextInt(8);
      Action action = anyAction(random);
      boolean isOpen = random.nextInt(3) == 0;
      boolean isReported = random.nextInt(4) == 0;
      long revision = isReported ? 1 + random.nextInt(4) : 0;
      history.add(
          isOpen
              ? Operation.not(Outcome.UNKNOWN, i, call, end, action)
              : Operation.ok(i, call, end, revision, action));
    }
    return history;
  }

  private static Action anyAction(Random random) {
    String value = "v" + random.nextInt(KEY_CHOICES);
    String other = random.nextInt(KEY_CHOICES) == 0 ? null : "v" + random.nextInt(KEY_CHOICES);
    return switch (random.nextInt(6)) {
      case 0, 1 -> new Action.Read("k", other, random.nextInt(3));
      case 2, 3 -> new Action.Write("k", other);
      case 4 -> new Action.Cas("k", other, value, random.nextInt(3) > 0);
      default -> new Action.WriteIf("k", 1 + random.nextInt(3), value, random.nextBoolean());
    };
  }

  private static boolean hasOrder(List<Operation> left, RegisterModel.State state) {
    if (left.stream().noneMatch(Operation::isOk)) {
      return true;
    }
    long firstEnd =
        left.stream().filter(Operation::isOk).mapToLong(Operation::end).min().orElseThrow();
    for (Operation next : left) {
      boolean counts = MODEL.part(next) != null;
      RegisterModel.State after =
          counts && next.call() <= firstEnd ? MODEL.step(state, next) : null;
      if (after != null) {
        List<Operation> rest = new ArrayList<>(left);
        rest.remove(next);
        if (hasOrder(rest, after)) {
          return true;
        }
      }
    }
    return false;
  }

  @Test
  void aWriteWithoutAnswerMayHappenLateOrNever() {
    Operation lost = Operation.not(Outcome.UNKNOWN, 1, 0, 1, new Action.Write("k", "a"));
    Operation absent = Operation.ok(2, 10, 11, 0, new Action.Read("k", null, 0));
    Operation late = Operation.ok(2, 20, 21, 0, new Action.Read("k", "a", 0));
    Operation gone = Operation.ok(2, 30, 31, 0, new Action.Read("k", null, 0));
    assertThat(evaluate(lost, absent).isValid()).isTrue();
    assertThat(evaluate(lost, absent, late).isValid()).isTrue();
    assertThat(evaluate(lost, absent, late, gone).isValid()).isFalse();
  }

  @Test
  void evidenceHasTheLongestOrderAndTheConflictingOperations() {
    Verdict verdict =
        evaluate(
            Operation.ok(1, 0, 1, 0, new Action.Write("k", "a")),
            Operation.ok(1, 2, 3, 0, new Action.Write("k", "b")),
            Operation.ok(2, 4, 5, 0, new Action.Read("k", "a", 0)),
            Operation.ok(2, 6, 7, 0, new Action.Read("k", "b", 0)));
    assertThat(((Verdict.Anomalies) verdict).first().get(0).text())
        .isEqualTo(
            """
            not linearizable: of k at most 2 of 4 operations can be put in order, which leaves 'b'; \
            no order explains the last of these
              1. process 1 [0.000-0.000 ms] write k 'a'
              2. process 1 [0.000-0.000 ms] write k 'b'
              3. process 2 [0.000-0.000 ms] read k: 'a'\
            """);
  }

  /** Trying each at each point would fill any memory. That cap is the same on every machine. */
  @Test
  void manyWritesWithoutAnswerDoNoHarm() {
    List<Operation> history = new ArrayList<>();
    for (int i = 0; i < 80; i++) {
      history.add(Operation.not(Outcome.UNKNOWN, i, i, i + 1, new Action.Write("k", "lost" + i)));
    }
    for (int i = 0; i < 200; i++) {
      String value = i % 2 == 0 ? "a" : "lost" + i % 80;
      long call = 1_000 + 10L * i;
      history.add(Operation.ok(1, call, call + 1, 0, new Action.Write("k", value)));
      history.add(Operation.ok(1, call + 2, call + 3, 0, new Action.Read("k", value, 0)));
    }
    history.add(Operation.ok(1, 10_000, 10_001, 0, new Action.Read("k", "never", 0)));
    Limits limits = new Limits(Duration.ofMinutes(10), 20 << 20);
    assertThat(JUDGE.check(history, limits)).isInstanceOf(Verdict.Anomalies.class);
  }

  @Test
  void hittingATimeOrMemoryLimitDoesNotPass() {
    List<Operation> history = new ArrayList<>();
    for (int i = 0; i < 5_000; i++) {
      history.add(Operation.ok(i, i, i + 30, 0, new Action.Write("k", "v" + i)));
    }
    assertThat(JUDGE.check(history, new Limits(Duration.ofMinutes(10), 1_000)))
        .isEqualTo(new Verdict.Unknown("k: no order within 1000 bytes"));
    assertThat(JUDGE.check(history, new Limits(Duration.ZERO, 1 << 30)))
        .isEqualTo(new Verdict.Unknown("k: no order within PT0S"));
  }

  private static Verdict evaluate(Operation... history) {
    return JUDGE.check(List.of(history), Limits.defaults());
  }
}
