// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static dev.stele.bench.ReportLines.rounded;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.bench.OutOption;
import dev.stele.bench.compare.Cell.Figures;
import dev.stele.bench.compare.Goal.Mark;
import dev.stele.bench.compare.ReportFiles.Grid;
import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.system.BaselineContender;
import dev.stele.bench.compare.system.EtcdContender;
import dev.stele.bench.compare.system.Limit;
import dev.stele.bench.compare.system.SteleContender;
import dev.stele.bench.compare.system.Way;
import dev.stele.bench.compare.system.ZooKeeperContender;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.ShutdownHook;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.cli.output.Table;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code stele bench compare}. */
@Command(
    name = "compare",
    header = "Compare the performance of Stele, etcd and ZooKeeper.",
    description = {
      "Runs each system as three processes on loopback, with its default durability,"
          + " one system at a time in alternating rounds (A B C A B C). It warms each up, and"
          + " runs the same benchmarks (rows) on all. A system that is not installed is"
          + " skipped, and the table says so. Keep the machine otherwise idle.",
      "",
      "Stele runs as the Linux archive does: with its launcher, a runtime linked from the"
          + " newest installed LTS JDK, and class archives. The report warns of any difference.",
      "",
      "Writes results.csv, report.md, chart.svg and chart.png to --out after each system's"
          + " turn, and on Ctrl-C. Takes about 17 minutes, or 5 with --quick.",
      "",
      "Exits with code 3 if nothing could be measured."
    },
    footerHeading = "%nExamples:%n",
    footer = {
      "  stele bench compare",
      "  stele bench compare --quick",
      "  stele bench compare --only put-64,put-512 --contenders stele,etcd --rounds 5",
      "  stele bench compare --contenders stele,etcd,zookeeper --warmup-seconds 100",
      "  stele bench compare --only restart,memory --restart-keys 1000000",
      "  stele bench compare --only put-64,get-64"
          + " --contenders stele,stele-tls,stele-permissions,etcd,etcd-tls"
    })
public final class BenchCompareCommand implements Callable<Integer> {
  private static final int FULL_ROUNDS = 3;
  private static final int QUICK_ROUNDS = 1;

  private final Terminal terminal;

  @Spec private @Nullable CommandSpec spec;

  @Mixin private OutputOption output = new OutputOption();

  @Mixin private OutOption out = new OutOption();

  @Option(
      names = "--quick",
      description = "A quick run: one round, short rows, and a restart with 20,000 keys.")
  private boolean quick;

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "ROW",
      completionCandidates = RowIds.class,
      description =
          "The rows to run, separated by commas: ${COMPLETION-CANDIDATES}. By default all"
              + " run, but first-term and restart only in the first round, and Stele's second and"
              + " third clients only in the main rows.")
  private String[] only = {};

  @Option(
      names = "--contenders",
      split = ",",
      paramLabel = "NAME",
      description =
          "The systems to run, separated by commas (default: stele, stele-one-rpc-a-call,"
              + " stele-etcd-protocol, etcd). The others are zookeeper, ratis-without-a-store,"
              + " grpc-echo, stele-tls, etcd-tls and stele-permissions, which also authorizes"
              + " each call.")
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
              + " for ZooKeeper, the baselines and STELE_SERVER_LOAD=heavy.")
  private @Nullable Integer warmupSeconds;

  /** For this terminal. */
  public BenchCompareCommand(Terminal terminal) {
    this.terminal = terminal;
  }

  /** The values of {@code --only}. */
  static final class RowIds extends ArrayList<String> {
    private static final long serialVersionUID = 1L;

    RowIds() {
      super(Arrays.stream(Row.values()).map(Row::id).toList());
    }
  }

  @Override
  public Integer call() throws IOException {
    List<Contender> all = new ArrayList<>(Contenders.all(terminal.environment()));
    List<Contender> wanted = wanted(all);
    List<Row> rows = rows();
    int turns = rounds == null ? quick ? QUICK_ROUNDS : FULL_ROUNDS : rounds;
    Path directory = out.resolve(terminal);
    Plan plan;
    Ports ports;
    try {
      plan = new Plan(times(), turns, rows, directory.resolve("data"), only.length == 0);
      ports = new Ports(out.port());
    } catch (IllegalArgumentException outOfRange) {
      throw CliException.badInput("arguments", String.valueOf(outOfRange.getMessage()));
    }
    Files.createDirectories(plan.directory());
    return ShutdownHook.run(() -> run(plan, wanted, ports, directory));
  }

  private int run(Plan plan, List<Contender> wanted, Ports ports, Path directory)
      throws IOException {
    Machine machine = Machine.look(plan.directory());
    say(machine.text());
    ScheduledExecutorService timer =
        Executors.newSingleThreadScheduledExecutor(task -> new Thread(task, "bench-timer"));
    Results results;
    try {
      RowLoad bench = new RowLoad(plan.times(), timer, System::nanoTime);
      results =
          new Runner(plan, wanted, bench, machine, ports, this::say)
              .run(partial -> save(partial, directory));
    } finally {
      timer.shutdownNow();
    }
    Summary summary = new Summary(results);
    ReportFiles.write(summary, commandLine(), directory).ifPresent(this::say);
    say("written to " + directory);
    terminal
        .out()
        .print(
            output.isJson()
                ? Json.write(CompareText.json(summary, directory)) + "\n"
                : CompareText.table(summary));
    terminal.out().flush();
    boolean any = results.samples().stream().anyMatch(sample -> sample.measured().isPresent());
    return any ? ExitCode.OK : ExitCode.UNAVAILABLE;
  }

  private void save(Results partial, Path directory) {
    try {
      ReportFiles.write(new Summary(partial), commandLine(), directory).ifPresent(this::say);
    } catch (IOException failure) {
      say("cannot write the partial results: " + failure);
    }
  }

  private Times times() {
    Times times = quick ? Times.QUICK : Times.FULL;
    times = warmupSeconds == null ? times : times.withWarmupSeconds(warmupSeconds);
    return restartKeys == null ? times : times.withRestartKeys(restartKeys);
  }

  private List<Row> rows() {
    Set<Row> rows = new LinkedHashSet<>();
    for (String id : only) {
      rows.add(
          Row.of(id)
              .orElseThrow(
                  () ->
                      CliException.badInput(
                          "--only", "unknown row '" + id + "'; the rows are " + new RowIds())));
    }
    // In measurement order, not in the order of the option's values.
    return Arrays.stream(Row.values()).filter(row -> rows.isEmpty() || rows.contains(row)).toList();
  }

  private List<Contender> wanted(List<Contender> all) {
    for (String name : chosen) {
      if (all.stream().noneMatch(contender -> Names.match(contender.name(), name))) {
        throw CliException.badInput(
            "--contenders",
            "unknown system '"
                + name
                + "'; the systems are "
                + String.join(", ", all.stream().map(each -> Names.id(each.name())).toList()));
      }
    }
    return all.stream()
        .filter(
            contender ->
                chosen.length == 0
                    ? Contenders.isUsual(contender)
                    : Arrays.stream(chosen).anyMatch(name -> Names.match(contender.name(), name)))
        .toList();
  }

  private String commandLine() {
    return spec == null
        ? "stele bench compare"
        : "stele " + String.join(" ", spec.root().commandLine().getParseResult().originalArgs());
  }

  private void say(String line) {
    terminal.err().println("stele: " + line);
    terminal.err().flush();
  }

  /** The result of a comparison, as a table and as JSON. */
  static final class CompareText {
    private CompareText() {}

    static String table(Summary summary) {
      StringBuilder text = new StringBuilder();
      text.append(table(Grid.figures(summary))).append('\n').append(table(Grid.ratios(summary)));
      List<String> shortfalls = summary.shortfalls();
      text.append('\n');
      if (shortfalls.isEmpty()) {
        text.append("all measured results meet their targets\n");
      } else {
        text.append("below target:\n");
        shortfalls.forEach(each -> text.append("  ").append(each).append('\n'));
      }
      for (Column column : summary.results().columns()) {
        column
            .missing()
            .ifPresent(why -> text.append(column.name()).append(" was skipped: ").append(why));
        text.append(column.missing().isPresent() ? "\n" : "");
      }
      summary.warnings().forEach(each -> text.append("WARNING: ").append(each).append('\n'));
      return text.toString();
    }

    private static String table(Grid grid) {
      Table table =
          new Table(
              grid.heads().stream()
                  .map(head -> head.toUpperCase(Locale.ROOT))
                  .toArray(String[]::new));
      grid.rows().forEach(row -> table.row(row.toArray()));
      return table.text();
    }

    static ObjectNode json(Summary summary, Path directory) {
      ObjectNode document =
          Json.object()
              .put("rounds", summary.results().plan().rounds())
              .put("cut", summary.results().cut())
              .put("directory", directory.toString());
      document.set("machine", json(summary.results().machine()));
      ArrayNode contenders = document.putArray("contenders");
      summary.results().columns().forEach(column -> contenders.add(json(column)));
      ArrayNode rows = document.putArray("rows");
      summary.rows().forEach(row -> rows.add(json(summary, row)));
      ArrayNode ratios = document.putArray("ratios");
      summary.ratios().forEach(ratio -> ratios.add(json(summary, ratio)));
      ArrayNode shortfalls = document.putArray("shortfalls");
      summary.shortfalls().forEach(shortfalls::add);
      summary.warnings().forEach(document.putArray("warnings")::add);
      return document;
    }

    private static ObjectNode json(Machine machine) {
      return Json.object()
          .put("cpu", machine.cpu())
          .put("cores", machine.cores())
          .put("memoryMebibytes", machine.memoryMebibytes())
          .put("kernel", machine.kernel())
          .put("java", machine.java())
          .put("fileSystem", machine.fileSystem())
          .put("fsyncP50Micros", machine.fsync().p50Micros())
          .put("fsyncP99Micros", machine.fsync().p99Micros());
    }

    private static ObjectNode json(Column column) {
      ObjectNode contender =
          Json.object().put("name", column.name()).put("id", Names.id(column.name()));
      column.missing().ifPresent(why -> contender.put("missing", why));
      contender.put("version", column.version());
      contender.put("warmupSeconds", column.warmup().duration().toSeconds());
      ArrayNode settings = contender.putArray("settings");
      column.settings().forEach(settings::add);
      return contender;
    }

    private static ObjectNode json(Summary summary, Row row) {
      ObjectNode object =
          Json.object()
              .put("id", row.id())
              .put("title", summary.title(row))
              .put("unit", row.figure().unit())
              .put("moreIsBetter", row.figure().moreIsBetter());
      ArrayNode cells = object.putArray("figures");
      for (Column column : summary.results().columns()) {
        summary
            .cell(row, column)
            .ifPresent(cell -> cells.add(json(cell).put("contender", column.name())));
      }
      return object;
    }

    private static ObjectNode json(Cell cell) {
      ObjectNode object = Json.object();
      if (cell.figures().isPresent()) {
        Figures figures = cell.figures().get();
        object
            .put("median", rounded(figures.median()))
            .put("min", rounded(figures.min()))
            .put("max", rounded(figures.max()))
            .put("rounds", figures.rounds())
            .put("p50Millis", rounded(figures.p50Millis()))
            .put("p99Millis", rounded(figures.p99Millis()))
            .put("errors", figures.errors())
            .put("serverCpuSeconds", rounded(figures.serverCpuSeconds()))
            .put("loadCpuSeconds", rounded(figures.loadCpuSeconds()))
            .put("note", figures.note());
      }
      return cell.problem().isEmpty() ? object : object.put("problem", cell.problem());
    }

    private static ObjectNode json(Summary summary, Ratio ratio) {
      ObjectNode object =
          Json.object()
              .put("row", ratio.row().id())
              .put("of", ratio.subject())
              .put("peer", ratio.peer())
              .put("ratio", rounded(ratio.value()));
      if (ratio.goal().isPresent()) {
        Goal goal = ratio.goal().get();
        object
            .put("must", goal.must())
            .put("aim", goal.aim())
            .put("mark", id(goal.mark(ratio.value())));
      }
      summary
          .tail(ratio.row(), ratio.subject(), ratio.peer())
          .ifPresent(
              tail ->
                  object.put("p99Ratio", rounded(tail.ratio())).put("p99Mark", id(tail.mark())));
      return object;
    }

    private static String id(Mark mark) {
      return mark.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /** All contenders. */
  public static final class Contenders {
    private Contenders() {}

    /** Whether it runs by default, when no contenders are named. */
    static boolean isUsual(Contender contender) {
      return Names.isStele(contender.name()) || contender.name().equals(Names.ETCD);
    }

    /**
     * Stele with each client and with TLS, its peers, then the baselines; installed or not.
     *
     * @param environment this process's variables: {@code PATH} and those of the launcher
     */
    public static List<Contender> all(Map<String, String> environment) {
      return List.of(
          new SteleContender(Way.CLIENT, environment),
          new SteleContender(Way.ONE_RPC_A_CALL, environment),
          new SteleContender(Way.ETCD_PROTOCOL, environment),
          new SteleContender(Way.TLS, environment),
          new SteleContender(Way.PERMISSIONS, environment),
          new EtcdContender(environment.getOrDefault("PATH", ""), false),
          new EtcdContender(environment.getOrDefault("PATH", ""), true),
          new ZooKeeperContender(),
          new BaselineContender(Limit.RATIS),
          new BaselineContender(Limit.ECHO));
    }
  }
}
