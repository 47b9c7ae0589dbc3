// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.locks;

import dev.stele.bench.compare.OutOption;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.Ports;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import dev.stele.bench.system.SteleServers;
import dev.stele.bench.system.ZooKeeperServers;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.ShutdownHook;
import dev.stele.cli.output.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench locks}. */
@Command(
    name = "locks",
    header =
        "Compare locks and semaphores with Curator's, behind silent waiters and in long queues.",
    description =
        "Starts three nodes of Stele, and then of ZooKeeper. Measures the time to take over from a"
            + " silent holder and ten silent waiters, and a semaphore's hand-over among 100 and among"
            + " 1,000 waiters. Exits with code 1 if a measurement fails. Needs Linux.",
    footer = "  stele bench locks --duration 20s")
public final class BenchLocksCommand extends OutputCommand {
  private static final int NODES = 3;
  private static final int FEW = 100;
  private static final int MANY = 1_000;

  @Mixin private OutOption out = new OutOption();

  @Option(
      names = "--duration",
      paramLabel = "DURATION",
      defaultValue = "15s",
      description = "The time for the warm-up, and for each length of the queue (default: 15s).")
  private Duration duration = Duration.ofSeconds(15);

  @Override
  public Integer call() throws IOException {
    if (duration.toSeconds() < 1) {
      throw CliException.badInput("--duration", "must be at least 1s");
    }
    Servers stele = SteleServers.find(terminal().environment(), null);
    if (stele.missing().isPresent()) {
      throw CliException.badInput("STELE_LAUNCHER", stele.missing().get());
    }
    Ports ports = out.ports();
    Path directory = Files.createDirectories(out.resolve(terminal()));
    return ShutdownHook.run(() -> compare(stele, ports, directory));
  }

  private int compare(Servers stele, Ports ports, Path directory) throws IOException {
    Map<String, Double> ours;
    Map<String, Double> theirs;
    try {
      ours = measure(stele, Client.LIBRARY, ports, directory);
      theirs = measure(new ZooKeeperServers(), Client.CURATOR, ports, directory);
    } catch (Exception failure) {
      note("FAILED: " + failure + "; the logs are in " + directory);
      return ExitCode.REFUSED;
    }
    ObjectNode json = Json.object();
    List<String> lines = new ArrayList<>(List.of("| measure | Stele | Curator |", "|---|---|---|"));
    ours.forEach((row, value) -> {
      json.putObject(row).put("stele", value).put("curator", theirs.get(row));
      lines.add(String.format(Locale.ROOT, "| %s | %.1f | %.1f |", row, value, theirs.get(row)));
    });
    show(json, String.join("\n", lines));
    terminal().out().flush();
    Folders.deleteIfEmpty(directory);
    return ExitCode.OK;
  }

  private Map<String, Double> measure(Servers servers, Client client, Ports ports, Path directory)
      throws Exception {
    Function<List<String>, Recipes> system =
        client == Client.CURATOR ? Recipes.OnCurator::connect : Recipes.OnStele::connect;
    Map<String, Double> rows = new LinkedHashMap<>();
    Path data = Files.createTempDirectory(directory, servers.name()).toAbsolutePath();
    try (Cluster cluster = servers.start(data, ports.next(), NODES, Security.NONE)) {
      List<String> addresses = cluster.endpoints(client).addresses();
      note(servers.describe().version() + ": silent waiters");
      try (LockRun run = new LockRun(system, addresses)) {
        run.takeOver()
            .forEach((type, seconds) ->
                rows.put(
                    "takeover of a "
                        + type.name().toLowerCase(Locale.ROOT).replace('_', ' ')
                        + ", s",
                    seconds));
      }
      // The short queue comes last, so that compilation cannot flatter the long one.
      int round = 0;
      for (int waiters : List.of(FEW, MANY, FEW)) {
        note(servers.name() + ": " + waiters + " waiters" + (round == 0 ? ", to warm up" : ""));
        try (LockRun run = new LockRun(system, addresses)) {
          LockRun.HandOver cost =
              run.handOver("queue-" + round++, waiters, duration, () -> cpuTime(cluster));
          String row = String.format(Locale.ROOT, "hand-over among %,d waiters", waiters);
          rows.put(row + ", ms", cost.millis());
          rows.put(row + ", CPU ms", cost.cpuMillis());
        }
      }
    }
    Folders.delete(data);
    return rows;
  }

  private static Duration cpuTime(Cluster cluster) {
    return Stream.concat(cluster.pids().stream(), Stream.of(ProcessHandle.current().pid()))
        .map(pid -> ProcessHandle.of(pid).flatMap(it -> it.info().totalCpuDuration()).orElseThrow())
        .reduce(Duration.ZERO, Duration::plus);
  }
}
