// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.stele.jepsen.check.Checker.Checkers;
import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict.Anomalies;
import dev.stele.jepsen.check.Verdict.Anomaly;
import dev.stele.jepsen.check.Verdict.CheckResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Histories from the tests of other checkers, whose verdicts are known. */
final class KnownVerdictsTest {
  /** A directory with the histories and {@code verdicts.csv}, which are not in the repository. */
  private static final String DIRECTORY = System.getProperty("known.histories", "");

  private static final Limits LIMITS = new Limits(Duration.ofMinutes(10), 512 << 20);

  @TestFactory
  Stream<DynamicTest> agreesWithEveryKnownVerdict() throws IOException {
    if (DIRECTORY.isEmpty()) {
      // Maven reports a skipped test, but not a skipped factory.
      return Stream.of(
          DynamicTest.dynamicTest("all", () -> abort("the property known.histories is not set")));
    }
    List<String> rows = Files.readAllLines(Path.of(DIRECTORY, "verdicts.csv"));
    return rows.stream().skip(1).map(row -> DynamicTest.dynamicTest(row, () -> check(row)));
  }

  private static void check(String row) throws Exception {
    String[] cells = row.split(",", 3);
    CheckResult result = Checkers.check(Path.of(DIRECTORY, cells[0]), cells[1], LIMITS);
    Verdict verdict = result.overall();
    switch (cells[2]) {
      case "linearizable" -> assertThat(verdict).isInstanceOf(Verdict.Valid.class);
      case "not-linearizable" -> assertThat(names(verdict)).containsExactly("not linearizable");
      case "not-serializable" -> assertThat(names(verdict)).isNotEmpty();
      case "G2-item only; SI holds" -> assertThat(names(verdict)).containsExactly("G2-item");
      default -> throw new IllegalArgumentException("a verdict that nobody knows: " + cells[2]);
    }
  }

  private static List<String> names(Verdict verdict) {
    assertThat(verdict).isInstanceOf(Anomalies.class);
    return ((Anomalies) verdict).first().stream().map(Anomaly::name).toList();
  }
}
