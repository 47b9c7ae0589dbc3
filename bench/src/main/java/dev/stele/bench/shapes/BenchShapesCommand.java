// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.compare.OutOption;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.EtcdServers;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.Ports;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import dev.stele.bench.system.SteleServers;
import dev.stele.cli.CliCommand;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.ShutdownHook;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele bench shapes}. */
@Command(
    name = "shapes",
    header = "Find shapes of load that Stele handles far worse than etcd.",
    description = {
      "Starts its own clusters, and runs 70 shapes on both systems, which cover all pairs of operation, callers,"
          + " connections, store, neighbors, node and transport. It also checks the rate with many callers, the cost in"
          + " ten times the data, large and migrated values, and a paged list. Needs Linux and etcd. Takes about 20 minutes on two cores.",
      "",
      "Writes shapes.md and shapes.csv to --out. Exits with code 1 if a check misses its limit."
    },
    footer = {
      "  stele bench shapes",
      "  stele bench shapes limit count deleted",
      "  stele bench shapes get 256 one-connection small busy-cpu relay tls",
      "  stele bench shapes --launcher ../old/stele --out before",
      "  stele bench shapes --before before/shapes.csv --after after/shapes.csv"
    })
public final class BenchShapesCommand extends CliCommand {
  @Mixin private OutOption out = new OutOption();

  @Parameters(
      paramLabel = "WORD",
      description =
          "Runs only the shapes with these values, as the results name them, or only the checks cpu, rate, growth or list.")
  private List<String> words = new ArrayList<>();

  @Option(
      names = "--launcher",
      paramLabel = "FILE",
      description = "The script 'stele' of another built checkout, to measure that build.")
  private @Nullable Path launcher;

  @Option(
      names = "--before",
      paramLabel = "FILE",
      description = "The shapes.csv of an earlier run, to show beside the results.")
  private @Nullable Path before;

  @Option(
      names = "--after",
      paramLabel = "FILE",
      description = "Takes the results from this shapes.csv, and runs nothing.")
  private @Nullable Path after;

  @Option(
      names = "--warmup",
      paramLabel = "DURATION",
      defaultValue = "40s",
      description = "The longest warm-up time of Stele's cluster (default: 40s).")
  private Duration warmup = Duration.ofSeconds(40);

  @Option(
      names = "--duration",
      paramLabel = "DURATION",
      defaultValue = "500ms",
      description = "The duration of each measurement (default: 500ms).")
  private Duration duration = Duration.ofMillis(500);

  @Override
  public Integer call() throws IOException {
    List<Check> checks = Check.select(words);
    if (duration.toMillis() < 10) {
      throw CliException.badInput(
          "--duration", "must be at least 10ms, but is " + duration.toMillis() + "ms");
    }
    List<Finding> earlier = read("--before", before);
    List<Finding> findings = new ArrayList<>(read("--after", after));
    Path directory = out.resolve(terminal());
    if (after != null) {
      write(directory, findings, earlier);
    } else {
      Servers stele = installed(SteleServers.find(terminal().environment(), checkout(), 1));
      Servers etcd = installed(EtcdServers.find(terminal().environment().getOrDefault("PATH", "")));
      Ports ports = out.ports();
      ShutdownHook.run(() -> {
        try {
          run(checks, etcd, stele, ports, directory, findings::add);
        } catch (InterruptedException stopped) {
          Thread.currentThread().interrupt();
          throw new IOException("interrupted; the results are incomplete", stopped);
        } finally {
          write(directory, findings, earlier);
        }
        return ExitCode.OK;
      });
    }
    findings.stream()
        .filter(Finding::isMiss)
        .map(Finding::summary)
        .forEach(terminal().out()::println);
    terminal().out().println(FindingTables.tally(findings));
    terminal().out().flush();
    return findings.stream().anyMatch(Finding::isMiss) ? ExitCode.REFUSED : ExitCode.OK;
  }

  /** After a failure, the servers' data and logs stay in the directory. */
  private void run(
      List<Check> checks,
      Servers etcd,
      Servers stele,
      Ports ports,
      Path directory,
      Consumer<Finding> findings)
      throws IOException, InterruptedException {
    Path data = Files.createTempDirectory(Files.createDirectories(directory), "clusters-");
    note("starting Stele and " + etcd.describe().version());
    try (Cluster tested =
            stele.start(
                data.resolve("stele"), ports.next(), Testbed.VOTERS, Security.OPTIONAL_TLS);
        Cluster control =
            etcd.start(data.resolve("etcd"), ports.next(), Testbed.VOTERS, Security.OPTIONAL_TLS)) {
      stele.describe().warnings().forEach(this::note);
      new ShapesRun(checks, duration, this::note).run(control, tested, warmup, findings);
    } catch (IOException failure) {
      throw CliException.notStarted(
          "the run stopped early, and the servers' logs are in "
              + data
              + ": "
              + failure.getMessage());
    }
    Folders.delete(data);
  }

  private static Servers installed(Servers servers) {
    if (servers.missing().isPresent()) {
      throw CliException.badInput(servers.name(), servers.missing().get());
    }
    return servers;
  }

  private @Nullable Path checkout() throws IOException {
    if (launcher == null) {
      return null;
    }
    Path script = terminal().resolve(launcher);
    if (!Files.isRegularFile(script)
        || !Files.isDirectory(script.toRealPath().resolveSibling("cli/target/stele/lib"))) {
      throw CliException.badInput(
          "--launcher", script + " is not the script 'stele' of a built checkout");
    }
    return script.toRealPath().getParent();
  }

  private List<Finding> read(String option, @Nullable Path file) {
    if (file == null) {
      return List.of();
    }
    try {
      List<Finding> findings =
          Files.readAllLines(terminal().resolve(file)).stream()
              .skip(1)
              .map(Finding::parse)
              .toList();
      if (findings.isEmpty()) {
        throw CliException.badInput(option, file + " has no results");
      }
      return findings;
    } catch (IOException | IllegalArgumentException unreadable) {
      throw CliException.badInput(
          option, "cannot read " + file + " as a shapes.csv: " + unreadable);
    }
  }

  private void write(Path directory, List<Finding> findings, List<Finding> earlier)
      throws IOException {
    Files.createDirectories(directory);
    Files.writeString(
        directory.resolve("shapes.csv"),
        findings.stream().map(Finding::csv).collect(Collectors.joining("", Finding.CSV_HEAD, "")));
    Files.writeString(directory.resolve("shapes.md"), FindingTables.markdown(findings, earlier));
    note("written to " + directory);
  }
}
