// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliException;
import dev.stele.cli.output.Table;
import dev.stele.jepsen.Report.MutantReport;
import dev.stele.jepsen.mutants.Mutant;
import dev.stele.jepsen.mutants.MutantRun;
import dev.stele.jepsen.mutants.MutantRun.MutantResult;
import dev.stele.jepsen.run.CellResult;
import dev.stele.jepsen.run.CellResult.Verdict;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele jepsen mutants}. */
@Command(
    name = "mutants",
    header = "Inject bugs into servers, and verify that the checkers detect them.",
    description = {
      "Starts a cluster with each mutant, and runs the workload and fault that should"
          + " expose it. Then repeats them on unmodified clusters, which must show no"
          + " anomaly. Has the requirements of 'stele jepsen run', and needs gcc.",
      "",
      "Writes mutants.html, and a directory for each mutant, to --out."
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:every mutant was detected, with no false positive",
      "1:an unmodified cluster has anomalies",
      "2:invalid input, or a prerequisite is missing; nothing was done",
      "3:a mutant was not detected, or had no effect"
    },
    footer = {
      "  stele jepsen mutants",
      "  stele jepsen mutants --only read-unconfirmed,vote-forgotten --seeds 1"
    })
public final class JepsenMutantsCommand extends SandboxCommand {
  private static final int FOUND = 0;
  private static final int ANOMALIES = 1;
  private static final int MISSED = 3;

  @Option(
      names = "--only",
      paramLabel = "NAME,…",
      description = "The mutants to run (default: all). See 'stele jepsen list'.")
  private @Nullable String only;

  @Option(
      names = "--seeds",
      paramLabel = "N",
      defaultValue = "3",
      description = "The number of seeds per mutant, 1 to 100 (default: 3).")
  private int seeds = 3;

  @Option(
      names = "--out",
      paramLabel = "FOLDER",
      defaultValue = "jepsen-mutants",
      description = "The output directory (default: jepsen-mutants).")
  private Path out = Path.of("jepsen-mutants");

  @Option(names = "--resume", description = "Skip the runs that --out already has for this build.")
  private boolean resume;

  @Override
  int run() throws IOException, InterruptedException, SandboxException {
    if (seeds < 1 || seeds > 100) {
      throw CliException.badInput("--seeds", "must be between 1 and 100, but is " + seeds);
    }
    List<Mutant> mutants = mutants();
    Path folder = terminal().resolve(out);
    Path launcher = launcher();
    String command =
        "stele jepsen mutants" + (only == null ? "" : " --only " + only) + " --seeds " + seeds;
    Map<String, String> about = JepsenRunCommand.about(command, launcher);
    MutantRun run =
        new MutantRun(folder, List.of(launcher.toString(), "jepsen", "inside"), resume, this::note);
    List<Long> all = LongStream.rangeClosed(1, seeds).boxed().toList();
    List<MutantResult> results = new ArrayList<>();

    for (Mutant mutant : mutants) {
      note(
          String.format(
              Locale.ROOT,
              "mutant %d of %d, %s: %s",
              results.size() + 1,
              mutants.size(),
              mutant.id(),
              mutant.about()));
      results.add(run.run(mutant, all));
      write(run.folder(mutant), results.get(results.size() - 1).cells(), about);
    }
    note("repeating the runs without mutants");
    List<CellResult> unmutated = run.runUnmutated(mutants, all);
    write(run.unmutated(), unmutated, about);

    Path report = folder.resolve("mutants.html");
    Files.writeString(report, MutantReport.of(results, unmutated, about));
    terminal().out().print(table(results));
    note("written to " + report);
    return code(results, unmutated);
  }

  private static void write(Path folder, List<CellResult> cells, Map<String, String> about)
      throws IOException {
    Files.writeString(folder.resolve("report.html"), Report.of(cells, about));
  }

  private List<Mutant> mutants() {
    if (only == null) {
      return List.of(Mutant.values());
    }
    try {
      return Arrays.stream(only.split(",", -1)).distinct().map(Mutant::named).toList();
    } catch (IllegalArgumentException unknown) {
      throw CliException.badInput("--only", String.valueOf(unknown.getMessage()));
    }
  }

  private static String table(List<MutantResult> results) {
    Table table = new Table("MUTANT", "CAUGHT", "WORKLOAD", "FAULT", "SECONDS", "BY");
    for (MutantResult result : results) {
      CellResult first = result.cells().get(0);
      table.row(
          result.mutant().id(),
          result.outcome(),
          first.workloads().stream()
              .map(CellResult.WorkloadResult::workload)
              .collect(Collectors.joining("+")),
          first.fault(),
          each(result, evidence -> String.format(Locale.ROOT, "%.1f", evidence.seconds())),
          each(result, MutantResult.Evidence::anomaly));
    }
    return table.text();
  }

  private static String each(MutantResult result, Function<MutantResult.Evidence, String> what) {
    return result.cells().stream()
        .map(cell -> MutantResult.evidence(cell).map(what).orElse("-"))
        .distinct()
        .collect(Collectors.joining(", "));
  }

  private static int code(List<MutantResult> results, List<CellResult> unmutated) {
    if (unmutated.stream().anyMatch(cell -> cell.verdict() == Verdict.ANOMALIES)) {
      return ANOMALIES;
    }
    boolean clean = unmutated.stream().allMatch(cell -> cell.verdict() == Verdict.VALID);
    return clean && results.stream().allMatch(MutantResult::isCaught) ? FOUND : MISSED;
  }
}
