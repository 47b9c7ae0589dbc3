// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliException;
import dev.stele.cli.output.Table;
import dev.stele.jepsen.aging.AgingRun;
import dev.stele.jepsen.aging.Resource;
import dev.stele.jepsen.aging.Trend;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele jepsen aging}. */
@Command(
    name = "aging",
    header = "Age a quiet cluster, and check that no resource keeps growing.",
    description = {
      "Runs three nodes with accelerated timers under a light load: writes, short-lived clients,"
          + " leases, watches, token rotation and restarts. Samples files, disk space, descriptors,"
          + " memory, threads, metric series and restart time. Then replaces a node, and takes and"
          + " restores a backup.",
      "",
      "Writes the nodes' logs and samples.csv to --out."
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:no resource keeps growing",
      "1:a resource keeps growing",
      "2:bad input, or a required program is missing; nothing was done",
      "3:a node, the load, the node replacement or the restore failed"
    },
    footer = {"  stele jepsen aging", "  stele jepsen aging --duration 1m --mutant files-unmerged"})
public final class JepsenAgingCommand extends SandboxCommand {
  private static final int STABLE = 0;
  private static final int GROWING = 1;
  private static final int FAILED = 3;

  @Option(
      names = "--duration",
      paramLabel = "DURATION",
      description = "How long the load runs, 30s to 24h (default: 10m).")
  private Duration duration = Duration.ofMinutes(10);

  @Option(
      names = "--mutant",
      paramLabel = "NAME",
      description = "Inject a bug that the run must detect: files-unmerged or window-kept.")
  private @Nullable String mutant;

  @Option(
      names = "--out",
      paramLabel = "DIR",
      description = "The directory for logs and samples (default: jepsen-aging).")
  private Path out = Path.of("jepsen-aging");

  @Override
  int run() throws IOException, InterruptedException, SandboxException {
    requireInRange("--duration", duration, 30);
    if (mutant != null && !AgingRun.MUTANTS.contains(mutant)) {
      throw CliException.badInput(
          "--mutant", "must be one of " + AgingRun.MUTANTS + ", but is '" + mutant + "'");
    }
    Path folder = terminal().resolve(out).toAbsolutePath();
    Path launcher = launcher();
    Files.createDirectories(folder);
    return Sandbox.isInside(terminal().environment())
        ? run(launcher, folder)
        : runInSandbox(launcher, folder);
  }

  private int runInSandbox(Path launcher, Path folder)
      throws IOException, InterruptedException, SandboxException {
    List<String> command = new ArrayList<>(List.of(launcher.toString(), "jepsen", "aging"));
    command.addAll(List.of("--duration", duration.toSeconds() + "s", "--out", folder.toString()));
    if (mutant != null) {
      command.addAll(List.of("--mutant", mutant));
    }
    return Sandbox.best().run(command, true);
  }

  private int run(Path launcher, Path folder) throws InterruptedException {
    endWithInput();
    List<String> mutants = mutant == null ? List.of() : List.of(mutant);
    try {
      AgingRun run =
          AgingRun.start(launcher, folder, terminal().environment(), mutants, this::note);
      List<Trend> trends = run.age(duration);
      terminal().out().print(table(trends));
      terminal().out().flush();
      List<String> growing =
          trends.stream().filter(Trend::keepsGrowing).map(each -> each.resource().label()).toList();
      if (!growing.isEmpty()) {
        note("keeps growing: " + String.join(", ", growing) + "; see the samples in " + folder);
        return GROWING;
      }
      run.replaceNode();
      run.restoreBackup();
      return STABLE;
    } catch (AgingRun.GrowthException grown) {
      note("keeps growing: " + grown.getMessage());
      return GROWING;
    } catch (IOException | CompletionException e) {
      note("the aging run failed: " + e.getMessage() + "; see the logs in " + folder);
      return FAILED;
    }
  }

  private static String table(List<Trend> trends) {
    Table table = new Table("RESOURCE", "START", "MIDDLE", "END", "TOLERANCE", "VERDICT");
    for (Trend trend : trends) {
      Resource resource = trend.resource();
      table.row(
          resource.label(),
          resource.format(trend.start()),
          resource.format(trend.middle()),
          resource.format(trend.end()),
          resource.format(resource.tolerance()),
          trend.keepsGrowing() ? "GROWING" : "stable");
    }
    return table.text();
  }
}
