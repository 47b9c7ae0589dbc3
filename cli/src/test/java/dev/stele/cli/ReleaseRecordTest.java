// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * The long run records its parts, and a release needs all of them. The real scripts run in a small
 * repository, with scripts in place of Stele and Maven.
 */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class ReleaseRecordTest {
  /** The exit code of the stand-in for Maven, which shows that a release began to build. */
  private static final int BUILDS = 42;

  private static final String FUNCTIONS =
      """
      set -euo pipefail
      say() { echo "$*"; }
      die() { echo "$*"; exit 1; }
      source .ci/long-run
      commit() { git add -A && git commit -qm "$1"; }
      record() { jq "$@" .ci/long-run.json >../record && cp ../record .ci/long-run.json && .ci/record publish; }
      pass_all() {
        record --argjson parts "$(.ci/record parts)" --arg commit "$(git rev-parse HEAD)" \\
          '[{key: $parts[], value: {result: "passed", $commit, date: "2027-01-01", counts: {}}}] | from_entries'
      }
      release() { commit Release && PATH=$PWD/tools:$PATH .ci/release ../release; }
      """;

  /** Stands in for the build of the archives. */
  private static final String ARCHIVES =
      """
      mvn() {
        echo built >>../builds
        mkdir -p {cli/package,jepsen}/target target/stele/bin target/jepsen && cp stele target/stele/bin
        tar -czf cli/package/target/stele-2-linux-x64.tar.gz -C target stele
        tar -czf jepsen/target/stele-jepsen-2.tar.gz -C target jepsen
      }
      """;

  private static final String STELE =
      """
      #!/usr/bin/env bash
      arguments=" $* "; out=${arguments#* --out }; out=${out%% *}
      jvm="Java ${RUNTIME:-25}.0${STELE_SERVER_LOAD:+, C2}"
      cell() { mkdir -p "$1/cells" && echo '{"fault":"'"$2"'","jvm":{"summary":"'"$jvm"'"},"strikes":[{},{}],"workloads":[{"ok":600,"verdict":"'"$3"'"}]}' >"$1/cells/$2.json"; }
      case $2 in
        list) jq -n '{faults: [{name: ("none", "kill", "dns", "versions", "processes", "ring")}], mutants: [{name: ("a", "b", "c")}]}' ;;
        run) for fault in ${4//,/ }; do cell "$out" "$fault" VALID && echo "$fault ${*:9:2} $STELE_JAVA_OPTS" | xargs >>../ran; done ;;
        mutants) for mutant in ${4//,/ }; do cell "$out/$mutant" kill ANOMALIES; done && cell "$out/unmutated" kill VALID ;;
        aging) [[ $arguments != *--mutant* ]] || { echo "keeps growing: $GROWING" >&2; exit "$MUTANT_EXIT"; } ;;
        compare) cat ../comparison ;;
      esac
      """;

  /** {@code measured ID=OUTCOME...} sets the output of the next comparison. */
  private static final String COMPARISON =
      """
      measured() {
        jq -n '$ARGS.positional | map(split("=") | {id: .[0], outcome: .[1]} | select(.outcome != "absent")
            | .peer = if .id == "lock-1" then "curator" else "etcd" end) | {
          rounds: 3, machine: {cores: 2, fsyncP50Micros: 300}, contenders: [{version: "etcd Version: 3.5.1"}],
          rows: map({id, title: .id, unit: "ms", figures: [{contender: "stele", median: 1234567.4, errors: 0},
            {contender: .peer, median: 0.876, errors: (if .outcome == "errors" then 1 else 0 end)}]}),
          ratios: map({row: .id, of: "stele", peer, verdict: (.outcome | sub("errors"; "ahead"))})
        }' --args "$@" >../comparison
      }
      amend() { jq "$1" ../comparison >../amended && mv ../amended ../comparison; }
      """;

  @TempDir private Path directory;
  private Path tree;

  private record Result(int code, String output) {}

  @BeforeEach
  void createRepository() throws Exception {
    tree = directory.resolve("tree");
    for (String file :
        List.of(
            ".ci/release",
            ".ci/record",
            ".ci/long-run",
            "README.md",
            "docs/internals/performance.md",
            "docs/internals/testing.md")) {
      Files.createDirectories(tree.resolve(file).getParent());
      Files.copy(Manual.ROOT.resolve(file), tree.resolve(file), COPY_ATTRIBUTES);
    }
    Files.writeString(tree.resolve("stele"), STELE);
    succeed(
        """
        mkdir -p tools docs/reference server/src/main
        printf '#!/bin/sh\\nexit %s\\n' >tools/mvn
        chmod +x stele tools/mvn
        echo target/ >.gitignore
        echo {} >.ci/long-run.json
        echo '  <version>2.0.0</version>' >pom.xml
        git init -q
        git config user.name Test
        git config user.email test@example.com
        commit Old && git tag old
        git commit -q --allow-empty -m Previous && git tag previous
        echo "| 1.0.0 | \\`$(git rev-parse --short=8 HEAD)\\` |" >docs/reference/compatibility.md
        commit Next
        """
            .formatted(Integer.toString(BUILDS)));
  }

  @Test
  void aSnapshotNeedsNoRecord() throws Exception {
    assertThat(run("sed -i s/2.0.0/2.0.0-SNAPSHOT/ pom.xml; release").code()).isEqualTo(BUILDS);
  }

  @Test
  void aReleaseListsTheProductionChangesSinceItsPartsRan() throws Exception {
    Result result =
        run(
            """
            pass_all && commit 'Record the run'
            touch server/src/main/A.java && commit 'Change the server'
            touch docs/notes.txt && release
            """);

    assertThat(result.code()).as(result.output()).isEqualTo(BUILDS);
    assertThat(result.output()).contains("Change the server").doesNotContain("Record the run");
  }

  @Test
  void aReleaseNamesEveryPartThatDoesNotCount() throws Exception {
    Result result =
        run(
            """
            pass_all
            record --arg old "$(git rev-parse old)" --arg previous "$(git rev-parse previous)" '
              del(.["compare-2"]) | .aging.result = "failed" | .memory.result = "unfinished"
              | .ratis.commit = $old | .cli.commit = $previous | .rest.commit = "0123456789"'
            sed -i 's/| failed |/| passed |/' docs/internals/testing.md
            release
            """);

    assertThat(result.code()).isEqualTo(2);
    assertThat(result.output())
        .contains("compare-2: missing", "aging: failed", "memory: unfinished")
        .containsPattern("ratis: .* predates the previous release")
        .containsPattern("cli: .* predates the previous release")
        .containsPattern("rest: .* not in the history")
        .contains("the published results differ")
        .doesNotContain("short:");
  }

  @Test
  void thePartsCoverEveryFaultAndMutant() throws Exception {
    succeed(
        ARCHIVES
            + "export STELE_JAVA_OPTS=-Xmx1g; long_run faults-{,tls-,five-}{1,2} faults-etcd mutants-{1,2}");

    assertThat(directory.resolve("builds")).content().hasLineCount(1);
    assertThat(Files.readAllLines(directory.resolve("ran")))
        .containsExactlyInAnyOrder(
            "kill",
            "dns",
            "versions",
            "processes",
            "ring",
            "kill --protocol etcd",
            "dns --protocol etcd",
            "ring --protocol etcd",
            "kill --secure",
            "dns --secure",
            "ring --secure",
            "kill --nodes 5",
            "dns --nodes 5",
            "versions --nodes 5",
            "processes --nodes 5",
            "ring --nodes 5");
    assertThat(tree.resolve("docs/internals/testing.md"))
        .content()
        .contains(
            "| `faults-1`, `faults-2` | passed | faults: 5, injections: 10, operations: 3,000 |",
            "| `faults-etcd` | passed | faults: 3, injections: 6, operations: 1,800 |")
        .containsPattern("`mutants-1`, `mutants-2` . passed . mutants detected: 3 ")
        .containsPattern("`short`, .*`compare-2` . not run ");
  }

  @Test
  void aFaultPartNeedsAnArchiveOfItsSourcesWithTheShippedRuntime() throws Exception {
    Result result = run(ARCHIVES + "use_archive; echo >>pom.xml; RUNTIME=21 long_run faults-tls-1");

    assertThat(result.output()).contains("the nodes ran on 'Java 21.0'", "failed: faults-tls-1");
    assertThat(directory.resolve("builds")).content().hasLineCount(2);
  }

  @Test
  void aPartFailsAtItsFirstErrorAndOnlyItRunsAgain() throws Exception {
    String parts =
        """
        all_parts=(short rest)
        run_part() { echo "running $1"; [[ $1 != short ]]; true; }
        long_run
        """;

    assertThat(run(parts).output()).contains("running short", "running rest", "failed: short");
    Result again = run(parts);
    assertThat(again.code()).isEqualTo(1);
    assertThat(again.output()).contains("running short").doesNotContain("running rest");
    assertThat(resultOf("short")).isEqualTo("failed");
  }

  @Test
  void aMutantCountsOnlyIfTheRunReportsAViolation() throws Exception {
    run("export GROWING=threads MUTANT_EXIT=1; long_run aging");
    assertThat(resultOf("aging")).as("after an unrelated violation").isEqualTo("failed");

    String growing = "GROWING='files, RocksDB data files, idle clients are charged'";
    for (int code : List.of(0, 3, 1)) {
      run("export " + growing + " MUTANT_EXIT=" + code + "; long_run aging");
      assertThat(resultOf("aging")).isEqualTo(code == 1 ? "passed" : "failed");
    }
  }

  @Test
  void aPartDoesNotInheritTheTestSummaryOfAnother() throws Exception {
    succeed(
        """
        summary=server/target/failsafe-reports/failsafe-summary.xml
        run_part() { mkdir -p "${summary%/*}" && [[ ! -e $summary ]] && touch "$summary"; }
        long_run memory simulations
        """);
    assertThat(resultOf("simulations")).isEqualTo("passed");
  }

  @Test
  void onlyARunOfCommittedSourcesCounts() throws Exception {
    succeed("run_part() { true; }; touch new; long_run rest; rm new");
    succeed("run_part() { true; }; STELE_SKIP_FAULT_TESTS=1 long_run rest");
    assertThat(resultOf("rest")).isEqualTo("null");

    assertThat(run("run_part() { echo >>pom.xml; }; long_run rest").code()).isEqualTo(1);
    assertThat(resultOf("rest")).isEqualTo("unfinished");
  }

  @Test
  void onlyTwoCompleteRunsOfTheSameCodeAndSetupArePublished() throws Exception {
    String pages = "cat README.md docs/internals/performance.md";
    String before = succeed(pages);
    String measured = "measured failover=behind lock-1=behind; ";
    succeed(measured + "long_run compare-1");

    for (String flaw :
        List.of(".rows[0].figures[0].problem = \"timeout\"", ".warnings = [\"another JVM\"]")) {
      run(measured + "amend '" + flaw + "'; long_run compare-2");
      assertThat(resultOf("compare-2")).as(flaw).isEqualTo("failed");
    }
    succeed(measured + "amend .machine.cores=4; long_run compare-2");
    assertThat(resultOf("compare-1")).as("on another machine").isEqualTo("null");
    succeed("touch server/src/main/A.java; commit Change; long_run compare-1");
    assertThat(resultOf("compare-2")).as("of other code").isEqualTo("null");
    assertThat(succeed(pages)).isEqualTo(before);

    succeed("commit Record; amend .rows[0].figures[0].median=12.34; long_run compare-2");
    assertThat(tree.resolve("README.md"))
        .content()
        .contains("on 4 cores", "etcd 3.5.1", "Curator: 0.88 / 0.88 | Curator |")
        .containsOnlyOnce("killed, ms | 1,234,567 / 12.3 | etcd: 0.88 / 0.88 | etcd |");
    String generated = "(?s)<!-- Generated.*?<!-- End";
    assertThat(succeed(pages).replaceAll(generated, ""))
        .isEqualTo(before.replaceAll(generated, ""));
  }

  @Test
  void aVerdictNeedsTwoRunsThatAgree() throws Exception {
    List<String> outcomes =
        List.of("ahead", "behind", "within noise", "too few rounds", "errors", "absent");
    Map<String, String> winners = Map.of("ahead,ahead", "Stele", "behind,behind", "etcd");
    StringBuilder first = new StringBuilder("measured");
    StringBuilder second = new StringBuilder("measured");
    Map<String, String> expected = new HashMap<>();
    for (String one : outcomes) {
      for (String other : outcomes) {
        String row = one + "," + other;
        first.append(" '" + row + "=" + one + "'");
        second.append(" '" + row + "=" + other + "'");
        expected.put(
            row,
            winners.getOrDefault(
                row, row.contains("errors") ? "no verdict: errors" : "no verdict"));
      }
    }
    expected.remove("absent,absent");

    succeed(first + "; long_run compare-1; " + second + "; long_run compare-2");

    String page = Files.readString(tree.resolve("docs/internals/performance.md"));
    expected.forEach((row, verdict) ->
        assertThat(page).containsPattern("(?m)^. " + row + " .* \\| " + verdict + " .$"));
    String readme = Files.readString(tree.resolve("README.md"));
    assertThat(readme).contains("Of 35 rows, Stele is better in 1 and worse in 1.");
    assertThat(expected.keySet())
        .as("the README has exactly the rows with a verdict")
        .filteredOn(row -> readme.contains("| " + row + ", ms |"))
        .containsExactlyInAnyOrderElementsOf(winners.keySet());
  }

  private String resultOf(String part) throws Exception {
    return succeed("jq -r '.[\"" + part + "\"].result' .ci/long-run.json").strip();
  }

  private String succeed(String script) throws Exception {
    Result result = run(script);
    assertThat(result.code()).as(result.output()).isZero();
    return result.output();
  }

  private Result run(String script) throws IOException, InterruptedException {
    Path output = directory.resolve("output");
    ProcessBuilder builder =
        new ProcessBuilder("bash", "-c", FUNCTIONS + COMPARISON + script)
            .directory(tree.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    builder.environment().keySet().removeIf(name -> name.matches("(GIT|STELE)_.*"));
    builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
    Process process = builder.start();
    try {
      assertThat(process.waitFor(2, TimeUnit.MINUTES)).as(script).isTrue();
    } finally {
      process.destroyForcibly();
    }
    return new Result(process.exitValue(), Files.readString(output));
  }
}
