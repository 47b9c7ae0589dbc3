// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.Ranges;
import dev.stele.bench.system.EtcdServers;
import dev.stele.bench.system.Ports;
import dev.stele.bench.system.Servers;
import dev.stele.bench.system.SteleServers;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.ShutdownHook;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code stele bench compare}. */
@Command(
    name = "compare",
    header = "Compare the performance of Stele with etcd and Curator, or with another build.",
    description = {
      "Runs each system as three processes on loopback, with its default durability,"
          + " one system at a time in alternating order (A B C, C B A). It warms each up, and"
          + " runs the same benchmarks (rows) on all. A system that is not installed is"
          + " skipped, and the table says so. Keep the machine otherwise idle.",
      "",
      "The lock and embedded rows are compared with Curator on ZooKeeper. Their application"
          + " runs in a new JVM with default flags.",
      "",
      "Stele runs as the Linux archive does: with its launcher, a runtime linked from the"
          + " running JDK, and class archives. The report warns of any difference.",
      "",
      "A difference counts only if the medians of at least three rounds differ by more than 20%%,"
          + " the ranges of the rounds do not overlap, and a separate run shows the same.",
      "",
      "Writes results.csv, report.md and chart.svg to --out after each system's turn, and on"
          + " Ctrl-C, and chart.png at the end. Takes 25 minutes or more, or about 10 with --quick.",
      "",
      "Exits with code 3 if nothing could be measured."
    },
    footer = {
      "  stele bench compare",
      "  stele bench compare --quick",
      "  stele bench compare --only put-64,put-512 --contenders stele,etcd --rounds 5",
      "  stele bench compare --contenders stele --only put-64,failover --baseline ../old",
      "  stele bench compare --only delay",
      "  stele bench compare --only restart,memory --restart-keys 1000000",
      "  stele bench compare --only put-64,get-64"
          + " --contenders stele,stele-tls,stele-permissions,etcd,etcd-tls"
    })
public final class BenchCompareCommand extends OutputCommand {
  private static final int FULL_ROUNDS = 3;
  private static final int QUICK_ROUNDS = 1;

  @Spec private @Nullable CommandSpec spec;

  @Mixin private OutOption out = new OutOption();

  @Option(
      names = "--quick",
      description = "A quick run: one round, short rows, and a restart with 20,000 keys.")
  private boolean quick;

  @Option(
      names = "--headline",
      description = "Only the rows of the manual's performance page, for 8 s each instead of 3 s.")
  private boolean headline;

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "ROW",
      completionCandidates = RowIds.class,
      description =
          "The rows to run, separated by commas: ${COMPLETION-CANDIDATES}. By default all"
              + " run, but first-term and restart only in the first round, and Stele's second and"
              + " third clients only in the main rows. memory also runs the put rows, and"
              + " delay stands for all rows with 60 ms between the nodes.")
  private String[] only = {};

  @Option(
      names = "--contenders",
      split = ",",
      paramLabel = "NAME",
      description =
          "The systems to run, separated by commas (default: stele, stele-one-rpc-a-call,"
              + " stele-etcd-protocol, etcd, curator). The others are stele-tls, etcd-tls and"
              + " stele-permissions, which also authorizes each call.")
  private String[] chosen = {};

  @Option(
      names = "--rounds",
      paramLabel = "N",
      description = "The number of rounds, up to 20 (default: 3, or 1 with --quick).")
  private @Nullable Integer rounds;

  @Option(
      names = "--restart-keys",
      paramLabel = "N",
      description =
          "The number of keys in the restart benchmark, up to 1000000 (default: 200000, or"
              + " 20000 with --quick).")
  private @Nullable Integer restartKeys;

  @Option(
      names = "--warmup-seconds",
      paramLabel = "N",
      description =
          "The warm-up of each cluster, up to 3600 (default: 12, or 8 with --quick). Use 100"
              + " if nodes use C2: with four or more CPUs, unless STELE_SERVER_LOAD=light.")
  private @Nullable Integer warmupSeconds;

  @Option(
      names = "--baseline",
      paramLabel = "DIR",
      description =
          "Also run the servers of this built checkout, with this build's Java client."
              + " Without --only, they run the rows for light load, pipelined throughput and failover.")
  private @Nullable Path baseline;

  @Option(
      names = "--page",
      paramLabel = "FILE",
      description =
          "Replace the generated results on this page with this run's figures and chart, without verdicts.")
  private @Nullable Path page;

  /** The values of {@code --only}. */
  static final class RowIds extends ArrayList<String> {
    private static final long serialVersionUID = 1L;

    RowIds() {
      super(Arrays.stream(Row.values()).map(Row::id).toList());
    }
  }

  @Override
  public Integer call() throws IOException {
    Path directory = out.resolve(terminal());
    Ports ports = out.ports();
    List<Contender> contenders = contenders();
    Plan plan =
        Ranges.checked(() ->
            new Plan(
                (quick ? Times.QUICK : headline ? Times.HEADLINE : Times.FULL)
                    .with(warmupSeconds, restartKeys),
                rounds == null ? quick ? QUICK_ROUNDS : FULL_ROUNDS : rounds,
                only.length == 0
                    ? headline ? Plan.HEADLINE : List.of(Row.values())
                    : Stream.of(only).flatMap(BenchCompareCommand::rows).toList(),
                contenders,
                directory.resolve("data"),
                only.length == 0));
    if (page != null && !Report.isPage(terminal().resolve(page))) {
      throw CliException.badInput(
          "--page", page + " has no generated results; name docs/internals/performance.md");
    }
    Files.createDirectories(plan.directory());
    return ShutdownHook.run(() -> run(plan, ports, directory));
  }

  private int run(Plan plan, Ports ports, Path directory) throws IOException {
    Machine machine = Machine.inspect(plan.directory());
    note(machine.text());
    for (Contender contender : plan.contenders()) {
      contender.servers().missing().ifPresent(why -> note(contender.name() + ": skipped: " + why));
    }
    Results results;
    try (LoadRunner runner = new LoadRunner()) {
      results =
          new Comparison(
                  plan, cluster -> new RowLoad(cluster, runner, plan.times()), ports, this::note)
              .run(machine, partial -> save(partial, directory));
    }
    Report report = new Report(results, commandLine());
    report.write(directory);
    try {
      BarChart.png(results, directory.resolve("chart.png"));
    } catch (IOException failure) {
      note("cannot draw chart.png: " + failure.getMessage());
    }
    note("written to " + directory);
    show(report.json(directory), report.table().stripTrailing());
    terminal().out().flush();
    if (results.samples().stream().noneMatch(sample -> sample.measured().isPresent())) {
      return ExitCode.UNAVAILABLE;
    }
    if (page != null && results.partial()) {
      throw CliException.unavailable(page + " was not updated, because the run is incomplete");
    } else if (page != null) {
      report.updatePage(terminal().resolve(page));
    }
    return ExitCode.OK;
  }

  private void save(Results partial, Path directory) {
    try {
      new Report(partial, commandLine()).write(directory);
    } catch (IOException failure) {
      note("cannot write the partial results: " + failure);
    }
  }

  private static Stream<Row> rows(String id) {
    return id.equals("delay") ? Stream.of(Row.values()).filter(Row::hasDelay) : Stream.of(row(id));
  }

  private static Row row(String id) {
    return Stream.of(Row.values())
        .filter(row -> row.id().equals(id))
        .findFirst()
        .orElseThrow(() ->
            CliException.badInput(
                "--only", "unknown row '" + id + "'; the rows are " + new RowIds()));
  }

  private List<Contender> contenders() throws IOException {
    Map<String, String> environment = terminal().environment();
    List<String> names = new ArrayList<>(chosen.length == 0 ? Contender.DEFAULT : List.of(chosen));
    Servers other = new Servers.Missing(Contender.BASELINE, "name its checkout with --baseline");
    if (baseline != null) {
      Path checkout = terminal().resolve(baseline);
      if (!Files.isDirectory(checkout.resolve("cli/target/stele/lib"))) {
        throw CliException.badInput(
            "--baseline",
            checkout + " is not a built checkout of Stele; run 'mvn -Dfast package' there");
      }
      other = SteleServers.find(environment, checkout);
      names.add(Contender.BASELINE);
    }
    List<Contender> all =
        Contender.all(
            SteleServers.find(environment, null),
            EtcdServers.find(environment.getOrDefault("PATH", "")),
            other);
    List<Contender> named =
        all.stream()
            .filter(each -> names.contains(each.id()) || names.contains(each.name()))
            .toList();
    named.forEach(each -> names.removeAll(List.of(each.id(), each.name())));
    if (!names.isEmpty()) {
      String known = all.stream().map(Contender::id).collect(Collectors.joining(", "));
      throw CliException.badInput(
          "--contenders", "unknown system '" + names.get(0) + "'; the systems are " + known);
    }
    return named;
  }

  private String commandLine() {
    return spec == null
        ? "stele bench compare"
        : "stele " + String.join(" ", spec.root().commandLine().getParseResult().originalArgs());
  }
}
