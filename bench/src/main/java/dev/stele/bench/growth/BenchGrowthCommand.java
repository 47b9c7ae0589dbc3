// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.compare.Grid;
import dev.stele.bench.compare.OutOption;
import dev.stele.bench.load.Ranges;
import dev.stele.bench.system.Ports;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.ShutdownHook;
import dev.stele.cli.output.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench growth}. */
@Command(
    name = "growth",
    header = "Measure how a cluster scales with facts, nodes and watchers.",
    description = {
      "Starts and stops its own clusters. A node's heap is 512 MB unless"
          + " STELE_SERVER_HEAP is set. Puts, gets and lists come from 64 clients, and watch"
          + " latency counts from a write's scheduled time. Each option varies one dimension,"
          + " from a base of 3 nodes and 10,000 facts. Takes about 10 minutes.",
      "",
      "Writes growth.csv to --out. Exits with code 3 if nothing could be measured."
    },
    footer = {
      "  stele bench growth",
      "  stele bench growth --facts 10000,100000 --nodes - --watchers -",
      "  stele bench growth --facts - --nodes 1,3,5,7 --watchers - -o json"
    })
public final class BenchGrowthCommand extends OutputCommand {
  private static final String NONE = "-";

  @Mixin private OutOption out = new OutOption();

  @Option(
      names = "--facts",
      paramLabel = "N,…",
      defaultValue = "10000,100000,1000000",
      description = "Facts, up to 1000000; - for none (default: 10000,100000,1000000).")
  private String facts = NONE;

  @Option(
      names = "--nodes",
      paramLabel = "N,…",
      defaultValue = "1,3,5",
      description = "Nodes, up to 9; - for none (default: 1,3,5).")
  private String nodes = NONE;

  @Option(
      names = "--watchers",
      paramLabel = "N,…",
      defaultValue = "1,10,100,1000,10000",
      description = "Watchers, up to 20000; - for none (default: 1,10,100,1000,10000).")
  private String watchers = NONE;

  @Option(
      names = "--warmup",
      paramLabel = "DURATION",
      defaultValue = "20s",
      description = "The warm-up time of each cluster (default: 20s).")
  private Duration warmup = Duration.ofSeconds(20);

  @Option(
      names = "--duration",
      paramLabel = "DURATION",
      defaultValue = "5s",
      description = "The duration of each measurement (default: 5s).")
  private Duration duration = Duration.ofSeconds(5);

  @Override
  public Integer call() throws IOException {
    GrowthPlan plan =
        Ranges.checked(() ->
            new GrowthPlan(
                numbers("--facts", facts),
                numbers("--nodes", nodes),
                numbers("--watchers", watchers),
                warmup,
                duration));
    Ports ports = out.ports();
    String launcher = terminal().environment().get("STELE_LAUNCHER");
    if (launcher == null) {
      throw CliException.badInput(
          "STELE_LAUNCHER", "is not set: run this command through the 'stele' launcher script");
    }
    Path directory = out.resolve(terminal());
    Files.createDirectories(directory);
    return ShutdownHook.run(() -> run(plan, Path.of(launcher), ports, directory));
  }

  private int run(GrowthPlan plan, Path launcher, Ports ports, Path directory) throws IOException {
    List<Finding> findings =
        new GrowthRun(plan, launcher, terminal().environment(), directory, ports, this::note).run();
    Files.writeString(
        directory.resolve("growth.csv"),
        findings.stream().map(Finding::csv).collect(Collectors.joining("", Finding.CSV_HEAD, "")));
    note("written to " + directory);
    show(json(findings), table(findings).stripTrailing());
    terminal().out().flush();
    boolean any = findings.stream().anyMatch(finding -> finding.measured().isPresent());
    return any ? ExitCode.OK : ExitCode.UNAVAILABLE;
  }

  static String table(List<Finding> findings) {
    return new Grid(Finding.HEADS, findings.stream().map(Finding::cells).toList()).table();
  }

  static ObjectNode json(List<Finding> findings) {
    ObjectNode document = Json.object();
    document.putArray("findings").addAll(findings.stream().map(Finding::json).toList());
    return document;
  }

  private static List<Integer> numbers(String option, String text) {
    if (text.equals(NONE)) {
      return List.of();
    }
    try {
      return Stream.of(text.split(",", -1)).map(Integer::valueOf).toList();
    } catch (NumberFormatException wrong) {
      throw CliException.badInput(option, "'" + text + "' is not a list of numbers");
    }
  }
}
