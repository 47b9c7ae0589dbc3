// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.output.Json;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

final class JepsenCheckCommandTest {
  private static final Path HISTORIES =
      Path.of("../jepsen/src/test/resources/histories").toAbsolutePath().normalize();

  private final CliRun cli = new CliRun(JepsenCommand::commands).in(HISTORIES);

  @Test
  void validHistoryExitsWithZero() {
    Result result = cli.run("jepsen", "check", "register-good.jsonl");
    assertThat(result.out())
        .isEqualTo("register-good.jsonl: valid; 7 operations, checked by register, revision\n");
    assertThat(result.code()).isZero();
  }

  @Test
  void anomaliesAreReportedWithEvidence() {
    Result result = cli.run("jepsen", "check", "append-g2.jsonl", "set-unread.jsonl");
    assertThat(result.out())
        .startsWith(
            """
            append-g2.jsonl: anomalies; 2 operations, checked by append
              G2-item: T1 did not see 1 in x, which T2 appended; T2 did not see 1 in y, which T1 appended
                1. process 1 at n1 [0.000-9.000 ms] read x: [], append 1 to y
                2. process 2 at n1 [0.000-9.000 ms] read y: [], append 1 to x
            set-unread.jsonl: unknown; 3 operations, checked by set
            """);
    assertThat(result.code()).isEqualTo(1);
  }

  @Test
  void unknownVerdictDoesNotPass() {
    Result result = cli.run("jepsen", "check", "register-good.jsonl", "set-unread.jsonl");
    assertThat(result.out())
        .contains("  set: 2 acknowledged elements are covered by no later read\n");
    assertThat(result.code()).isEqualTo(3);
    // It has no operation for this checker.
    assertThat(cli.run("jepsen", "check", "register-good.jsonl", "--model", "set").code())
        .isEqualTo(3);
  }

  @Test
  void jsonHasEachCheckersVerdict() throws Exception {
    Result result =
        cli.run("jepsen", "check", "-o", "json", "register-stale-read.jsonl", "set-unread.jsonl");
    JsonNode files = Json.read(result.out()).get("files");
    assertThat(files.get(0).get("verdict").asString()).isEqualTo("anomalies");
    assertThat(files.get(0).at("/judges/register/anomalies/0/name").asString())
        .isEqualTo("not linearizable");
    assertThat(files.get(0).at("/judges/register/anomalies/0/evidence")).hasSize(3);
    assertThat(files.get(0).at("/judges/revision/verdict").asString()).isEqualTo("valid");
    assertThat(files.get(1).at("/judges/set/reason").asString())
        .contains("covered by no later read");
  }

  @Test
  void directoryVerdictCombinesItsHistories(@TempDir Path folder) throws Exception {
    Path report = Files.createDirectories(folder.resolve("report"));
    assertThat(cli.run("jepsen", "check", report.toString()).err()).contains("has no histories");
    Path histories = Files.createDirectories(report.resolve("histories"));
    Files.writeString(report.resolve("report.html"), "<html>");
    for (String name : List.of("hash-good.jsonl", "register-good.jsonl")) {
      Files.copy(HISTORIES.resolve(name), histories.resolve(name));
    }
    for (String named : List.of("report", "report/histories")) {
      Result result = new CliRun(JepsenCommand::commands).in(folder).run("jepsen", "check", named);
      assertThat(result.out().replace(File.separatorChar, '/').lines())
          .containsExactly(
              "report/histories/hash-good.jsonl: valid; 3 operations, checked by hash",
              "report/histories/register-good.jsonl: valid; 7 operations, checked by register,"
                  + " revision");
      assertThat(result.code()).isZero();
    }
  }

  @Test
  void incompleteHistoryIsBadInputAndOthersAreChecked(@TempDir Path folder) throws Exception {
    List<String> lines = Files.readAllLines(HISTORIES.resolve("register-good.jsonl"));
    Path cut = Files.write(folder.resolve("cut.jsonl"), lines.subList(0, 4));
    Path other = Files.writeString(folder.resolve("other.txt"), "hello");
    Result result =
        cli.run("jepsen", "check", cut.toString(), other.toString(), "none", "hash-good.jsonl");
    assertThat(result.code()).isEqualTo(2);
    assertThat(result.out()).isEqualTo("hash-good.jsonl: valid; 3 operations, checked by hash\n");
    assertThat(result.err())
        .contains("cut.jsonl: the history is truncated after line 4")
        .contains("other.txt: not a Stele history or a supported Jepsen history")
        .contains("none: is not a file");
  }

  @Test
  void unknownModelErrorListsValidModels() {
    Result result = cli.run("jepsen", "check", "hash-good.jsonl", "--model", "regster");
    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err())
        .contains("'regster'; the checkers are register, append, set, counter, watch");
  }
}
