// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.mutants;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.jepsen.mutants.Mutant.Activation;
import dev.stele.jepsen.mutants.MutantRun.MutantResult;
import dev.stele.jepsen.run.CellResult;
import dev.stele.jepsen.run.CellResult.Figures;
import dev.stele.jepsen.run.CellResult.Verdict;
import dev.stele.jepsen.run.CellResult.WorkloadResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

final class MutantTest {
  private static final Path PLANTS = Path.of("src/main/resources/dev/stele/jepsen/mutants");

  @Test
  void mutantsAndRuleFilesMatchOneToOne() throws IOException {
    try (Stream<Path> files = Files.list(PLANTS)) {
      assertThat(files.map(file -> file.getFileName().toString().replaceFirst("\\.(btm|c)$", "")))
          .containsExactlyInAnyOrderElementsOf(
              Arrays.stream(Mutant.values()).map(Mutant::id).toList());
    }
  }

  @Test
  void unknownNameErrorListsValidMutants() {
    assertThat(Mutant.named("guard-ignored")).isEqualTo(Mutant.GUARD_IGNORED);
    assertThatThrownBy(() -> Mutant.named("none")).hasMessageContaining("guard-ignored");
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "fault tests need Linux")
  void aServerGetsTheRuleAndTheAgentThatReadsIt(@TempDir Path folder) throws IOException {
    String options =
        Activation.environment(Mutant.GUARD_IGNORED, folder).getOrDefault("JDK_JAVA_OPTIONS", "");
    Path script = folder.resolve("guard-ignored.btm");
    assertThat(options).contains("-javaagent:").endsWith(",script:" + script + "\"");
    assertThat(script).content().contains("RULE guard-ignored");
  }

  @Test
  void mutantIsCaughtOnlyIfItHadAnEffectAndWasAlwaysDetected() {
    CellResult found = cell(Verdict.ANOMALIES, 4.5, "stale: 7 is missing for a while\n  1. …");
    CellResult missed = cell(Verdict.VALID, -1);
    assertThat(new MutantResult(Mutant.SYNC_SKIPPED, true, List.of(found, found)).isCaught())
        .isTrue();
    assertThat(new MutantResult(Mutant.SYNC_SKIPPED, false, List.of(found, found)).isCaught())
        .isFalse();
    assertThat(new MutantResult(Mutant.SYNC_SKIPPED, true, List.of(found, missed)).isCaught())
        .isFalse();
    assertThat(MutantResult.evidence(found)).contains(new MutantResult.Evidence(4.5, "stale"));
    assertThat(MutantResult.evidence(missed)).isEqualTo(Optional.empty());
  }

  private static CellResult cell(Verdict verdict, double shownAfter, String... anomalies) {
    WorkloadResult evaluated =
        new WorkloadResult(
            "set",
            verdict,
            1,
            0,
            0,
            List.of("set"),
            anomalies.length,
            shownAfter,
            List.of(anomalies),
            List.of(),
            "set.jsonl");
    Figures none = new Figures(1, List.of(), List.of(), List.of(), List.of());
    return new CellResult(
        3, "power", 1, 20, 500, List.of(), List.of(), List.of(evaluated), List.of(), none);
  }
}
