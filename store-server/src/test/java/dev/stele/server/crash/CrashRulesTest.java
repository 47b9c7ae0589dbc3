// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.crash;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jboss.byteman.check.RuleCheck;
import org.jboss.byteman.check.RuleCheckResult;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The rules name classes and methods as text, which no compiler checks. A rule whose method was
 * renamed does nothing: its crash would never happen, and its planted bug would not be there.
 */
final class CrashRulesTest {
  @ParameterizedTest
  @EnumSource(Step.class)
  void everyCrashPointMatchesCode(Step step) {
    assertThat(objections(step.rule())).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(Mutant.class)
  void everyMutantMatchesCode(Mutant mutant) {
    assertThat(objections(mutant.rules())).isEmpty();
  }

  @Test
  void harnessRulesMatchCode() {
    assertThat(objections(Rules.WATCH_DECISIONS)).isEmpty();
    assertThat(objections(Rules.SHORT_SLACK)).isEmpty();
  }

  @Test
  void ruleForMissingMethodIsDetected() {
    String rule = Rules.rule("GONE", Step.At.entry("storage.RocksStateStore", "gone"), "reached()");
    assertThat(objections(rule)).isNotEmpty();
  }

  private static List<String> objections(String rules) {
    RuleCheck check = new RuleCheck();
    check.setPrintStream(
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8));
    check.addRule("rules", rules);
    check.checkRules();
    RuleCheckResult result = check.getResult();
    List<String> objections = new ArrayList<>(result.getErrorMessages());
    objections.addAll(result.getParseErrorMessages());
    objections.addAll(result.getTypeErrorMessages());
    objections.addAll(result.getWarningMessages());
    return objections;
  }
}
