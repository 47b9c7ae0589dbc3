// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliException;
import dev.stele.cli.ShutdownHook;
import dev.stele.jepsen.faults.Fault.Faults;
import dev.stele.jepsen.run.Campaign;
import dev.stele.jepsen.run.CellPlan;
import dev.stele.jepsen.run.CellPlan.Matrix;
import dev.stele.jepsen.run.CellResult;
import dev.stele.jepsen.run.ExistingClusterRun;
import dev.stele.jepsen.run.HistoryBudget;
import dev.stele.jepsen.run.ProgramRun;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import dev.stele.jepsen.sandbox.Sandbox.Tools;
import dev.stele.jepsen.workload.Protocol;
import dev.stele.jepsen.workload.Workers.Clients;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code stele jepsen run}. */
@Command(
    name = "run",
    header = "Inject faults into a cluster, and check the clients' histories.",
    description = {
      "Starts a cluster in its own namespaces, so it touches no address, mount or"
          + " process of this machine, and leaves nothing behind even if it is killed."
          + " Clients record their operations while faults are injected, and then the"
          + " histories are checked. Linux only; some faults need root, and some need user"
          + " namespaces.",
      "",
      "With --program, the faults also hit your own processes, and your --check decides; that"
          + " needs no root. With --endpoints, the clients run against an existing cluster.",
      "",
      "Writes to --out: report.html, histories/ (for 'stele jepsen check'), cells/, logs/."
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:all guarantees held, or --check passed",
      "1:there are anomalies, or --check did not pass",
      "2:invalid input, or a prerequisite is missing; nothing was done",
      "3:inconclusive: no anomaly, but a test run is not valid, or a lease did not fail over"
    },
    footer = {
      "  stele jepsen run --smoke",
      "  stele jepsen run --workload register --fault kill --duration 30s --seed 7",
      "  stele jepsen run --protocol etcd --fault kill,pause,partition",
      "  stele jepsen run --program 'java -jar mine.jar' --instances 3 --check ./check.sh",
      "  stele jepsen run --endpoints 10.0.0.1:7400,10.0.0.2:7400 --duration 10m",
      "  stele jepsen run --long --out campaign    # resumes after an interruption"
    })
public final class JepsenRunCommand extends SandboxCommand {
  private static final int VALID = 0;
  private static final int ANOMALIES = 1;
  private static final int NO_PASS = 3;

  private static final int SEEDS = 1_000_000;
  private static final String ETCD_WORKLOADS = "register,append,watch,lease";

  private static final List<String> WITH_PROGRAM =
      List.of("--nodes", "--fault", "--duration", "--seed", "--out", "--loopback");

  private static final List<String> WITH_ENDPOINTS =
      List.of("--workload", "--protocol", "--duration", "--seed", "--out");

  @Spec private @Nullable CommandSpec spec;
  @Mixin private ProgramOptions program = new ProgramOptions();
  @Mixin private ClusterOptions cluster = new ClusterOptions();

  @Option(names = "--smoke", description = "One short round of the faults, for CI.")
  private boolean smoke;

  @Option(
      names = "--long",
      description =
          "All faults with three seeds, 20 minutes each, the last with five nodes. Skips"
              + " the runs that --out already has for this build, and updates the report after"
              + " each run.")
  private boolean all;

  @Option(
      names = "--loopback",
      description =
          "Use a proxy for each link instead of namespaces. The default if this user cannot"
              + " create namespaces.")
  private boolean loopback;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description = "The number of nodes, 3 to 8 (default: 3).")
  private @Nullable Integer nodes;

  @Option(
      names = "--workload",
      paramLabel = "NAME,…",
      description =
          "The workloads to run concurrently (default: all but 'rights'). See 'stele jepsen"
              + " list'.")
  private @Nullable String workloads;

  @Option(
      names = "--fault",
      paramLabel = "NAME,…",
      description =
          "The faults to inject, one after another (default: none). See 'stele jepsen" + " list'.")
  private @Nullable String faults;

  @Option(
      names = "--secure",
      description = "Require TLS and enforce authorization, and also run the workload 'rights'.")
  private boolean secure;

  @Option(
      names = "--one-follower",
      description =
          "All clients know a single address, a TCP tunnel to one follower, and discover no other"
              + " node.")
  private boolean oneFollower;

  @Option(
      names = "--mixed-with",
      paramLabel = "LAUNCHER",
      description =
          "Start every second node with this 'stele' script of another release, as in the middle"
              + " of a rolling upgrade.")
  private @Nullable Path mixedWith;

  @Option(
      names = "--protocol",
      paramLabel = "NAME",
      description =
          "The clients' protocol: stele (default) or etcd. With etcd, the workloads are register,"
              + " append, watch and lease; --workload also takes set, shelf and counter.")
  private Protocol protocol = Protocol.STELE;

  @Option(
      names = "--duration",
      paramLabel = "DURATION",
      description = "The duration of each test run's load (default: 30s; with --program, 1m).")
  private @Nullable Duration duration;

  @Option(
      names = "--seed",
      paramLabel = "N",
      description = "Reproduce a schedule: which nodes the faults hit, and when (default: random).")
  private @Nullable Long seed;

  @Option(
      names = "--out",
      paramLabel = "FOLDER",
      defaultValue = "jepsen-report",
      description = "The output directory (default: jepsen-report).")
  private Path out = Path.of("jepsen-report");

  @Override
  int run() throws IOException, InterruptedException, SandboxException {
    requireOptionsOfOneMode();
    if (program.isUsed()) {
      return runProgram();
    }
    if (cluster.isUsed()) {
      return runAgainstCluster();
    }
    Sandbox sandbox = loopback ? Sandbox.LOOPBACK : Sandbox.best();
    List<CellPlan> cells = cells(sandbox);
    reportMissing(sandbox);
    Path folder = terminal().resolve(out);
    Path launcher = launcher();
    List<String> inside =
        new ArrayList<>(List.of(launcher.toString(), "jepsen", "inside", folder.toString()));
    if (mixedWith != null) {
      inside.add("--mixed-with=" + otherLauncher(mixedWith));
    }
    Campaign campaign = new Campaign(folder, sandbox, inside, this::note);
    Path report = folder.resolve("report.html");
    Map<String, String> about = about(again(cells.get(0).seed()), launcher);
    List<CellResult> results =
        all
            ? campaign.resume(cells, soFar -> Files.writeString(report, Report.of(soFar, about)))
            : campaign.run(cells);
    Files.writeString(report, Report.of(results, about));
    note("written to " + report);
    return code(results.stream().map(CellResult::verdict).max(Enum::compareTo).orElseThrow());
  }

  private Path otherLauncher(Path given) {
    if (all) {
      // A resumed campaign would take the results of one kind of cluster for those of the other.
      throw CliException.badInput("--mixed-with", "cannot be combined with --long");
    }
    Path script = terminal().resolve(given);
    if (!Files.isRegularFile(script) || !Files.isExecutable(script)) {
      throw CliException.badInput(
          "--mixed-with", script + " is not an executable file; name the other release's 'stele'");
    }
    return script;
  }

  private void requireOptionsOfOneMode() {
    List<String> mode = program.isUsed() ? ProgramOptions.NAMES : ClusterOptions.NAMES;
    List<String> shared = program.isUsed() ? WITH_PROGRAM : WITH_ENDPOINTS;
    for (OptionSpec given : commandLine().getParseResult().matchedOptions()) {
      String name = given.longestName();
      if (program.isUsed() || cluster.isUsed()) {
        if (!mode.contains(name) && !shared.contains(name)) {
          throw CliException.badInput(name, name + " cannot be combined with " + mode.get(0));
        }
      } else if (ProgramOptions.NAMES.contains(name) || mode.contains(name)) {
        String needed = mode.contains(name) ? "--endpoints" : "--program";
        throw CliException.badInput(name, name + " requires " + needed);
      }
    }
  }

  private CommandLine commandLine() {
    return Objects.requireNonNull(spec).commandLine();
  }

  /** The arguments of this command, with the seed that it uses. */
  private List<String> arguments(long used) {
    List<String> arguments = new ArrayList<>(commandLine().getParseResult().originalArgs());
    if (seed == null) {
      arguments.add("--seed=" + used);
    }
    return arguments;
  }

  private String againAsGiven(long used) {
    return arguments(used).stream()
        .map(it -> it.matches("[\\w./:,=-]+") ? it : "'" + it.replace("'", "'\\''") + "'")
        .collect(Collectors.joining(" ", "stele ", ""));
  }

  /** Creates the output directory. An earlier report must not pass for that of an aborted run. */
  private Path emptyReport() throws IOException {
    Path report = Files.createDirectories(terminal().resolve(out)).resolve("report.html");
    Files.deleteIfExists(report);
    return report;
  }

  private int runProgram() throws IOException, InterruptedException, SandboxException {
    long used = seed == null ? ThreadLocalRandom.current().nextInt(SEEDS) : seed;
    ProgramRun.Plan plan = program.plan(nodes, faults, duration, used);
    Path launcher = launcher();
    Path report = emptyReport();
    if (!Sandbox.isInside(terminal().environment())) {
      // Without namespaces, the program reaches its own dependencies as usual.
      return Sandbox.LOOPBACK.run(
          Stream.concat(Stream.of(launcher.toString()), arguments(used).stream()).toList(), true);
    }
    endWithInput();
    ProgramRun.Result result =
        new ProgramRun(plan, terminal().resolve(out), this::note)
            .run(launcher, terminal().environment());
    Files.writeString(report, ProgramReport.of(result, about(againAsGiven(used), launcher)));
    note(ProgramReport.outcome(result) + ": " + result.summary());
    note("written to " + report);
    return code(result.verdict());
  }

  private int runAgainstCluster() throws IOException {
    CellPlan plan = planForCluster();
    Map<String, String> about = about(againAsGiven(plan.seed()), launcher());
    try (Clients clients = cluster.open(terminal(), protocol)) {
      Path report = emptyReport();
      return ShutdownHook.run(() -> {
        try {
          ExistingClusterRun run = new ExistingClusterRun(plan, clients, this::note);
          CellResult result = run.run(terminal().resolve(out));
          about.put("Exercised", run.exercised(result));
          Files.writeString(report, Report.of(List.of(result), about));
          note("written to " + report);
          return code(result.verdict());
        } catch (SandboxException unusable) {
          throw CliException.prerequisiteMissing(String.valueOf(unusable.getMessage()))
              .withAdvice(
                  "Check --endpoints, --protocol and the TLS options. The caller must be able"
                      + " to read and write jepsen/, and to acquire the leases jepsen/. If the kind"
                      + " jepsen is missing, an admin must run 'stele kind set jepsen --type bytes'.");
        } catch (InterruptedException stopped) {
          note("interrupted before the histories were checked");
          return NO_PASS;
        }
      });
    }
  }

  private CellPlan planForCluster() {
    if (workloads == null && protocol == Protocol.STELE) {
      // The shelves would add megabytes of history per second.
      workloads = ids(ExistingClusterRun.POSSIBLE.stream().filter(it -> it != Workloads.SHELF));
    }
    CellPlan plan = cells(Sandbox.LOOPBACK).get(0);
    for (Workloads workload : plan.workloads()) {
      if (!ExistingClusterRun.POSSIBLE.contains(workload)) {
        throw CliException.badInput(
            "--workload",
            "the workload "
                + workload.id()
                + " writes outside of its prefix; the workloads of --endpoints are "
                + ids(ExistingClusterRun.POSSIBLE.stream()));
      }
    }
    Duration longest = HistoryBudget.ofThisProcess().longest(plan.workloads());
    if (plan.duration().compareTo(longest) > 0) {
      throw CliException.badInput(
          "--duration",
          "the histories of "
              + plan.duration().toSeconds()
              + "s would not fit into the heap, which holds "
              + longest.toSeconds()
              + "s of these workloads. Lower --duration, select fewer with --workload, or raise"
              + " the heap, as in STELE_JAVA_OPTS=-Xmx10g");
    }
    return plan;
  }

  private static String ids(Stream<Workloads> some) {
    return some.map(Workloads::id).collect(Collectors.joining(","));
  }

  private void reportMissing(Sandbox sandbox) {
    if (sandbox == Sandbox.LOOPBACK) {
      note(
          (loopback ? "" : "this user cannot create namespaces: ")
              + "nodes run on loopback, with proxies between them");
    }
    List<String> missing =
        Arrays.stream(Faults.values())
            .filter(fault -> !fault.isPossibleIn(sandbox))
            .map(Faults::id)
            .toList();
    if (faults == null && (smoke || all) && !missing.isEmpty()) {
      note("skipped, because they need more privileges: " + String.join(", ", missing));
    }
  }

  private String again(long from) {
    StringBuilder command = new StringBuilder("stele jepsen run");
    command.append(smoke ? " --smoke" : "").append(all ? " --long" : "");
    command.append(loopback ? " --loopback" : "");
    command.append(nodes == null ? "" : " --nodes " + nodes);
    command.append(workloads == null ? "" : " --workload " + workloads);
    command.append(protocol == Protocol.STELE ? "" : " --protocol " + protocol.id());
    command.append(secure ? " --secure" : "");
    command.append(oneFollower ? " --one-follower" : "");
    command.append(mixedWith == null ? "" : " --mixed-with " + mixedWith);
    command.append(faults == null ? "" : " --fault " + faults);
    command.append(duration == null ? "" : " --duration " + duration.toSeconds() + "s");
    return command.append(" --seed ").append(from).toString();
  }

  /** The command that repeats the run, the build and the machine. */
  static Map<String, String> about(String command, Path launcher) {
    Map<String, String> about = new LinkedHashMap<>();
    about.put("Again", command);
    about.put("Stele", version(launcher));
    about.put(
        "Machine",
        String.format(
            Locale.ROOT,
            "%s %s, %d processors, Java %s",
            System.getProperty("os.name"),
            System.getProperty("os.version"),
            Runtime.getRuntime().availableProcessors(),
            System.getProperty("java.version")));
    return about;
  }

  /** The release, or the commit of a source tree. */
  private static String version(Path launcher) {
    String release = JepsenRunCommand.class.getPackage().getImplementationVersion();
    String known = release == null ? "dev" : release;
    try {
      Path tree = Objects.requireNonNull(launcher.toAbsolutePath().getParent());
      return known
          + ", commit "
          + Tools.run("git", "-C", tree.toString(), "describe", "--always", "--dirty");
    } catch (IOException noTree) {
      return known;
    }
  }

  private List<CellPlan> cells(Sandbox sandbox) {
    if (smoke && all) {
      throw CliException.badInput("--smoke", "cannot be combined with --long");
    }
    // A resumed campaign must find the same test runs again.
    long drawn = all ? 1 : ThreadLocalRandom.current().nextInt(SEEDS);
    long from = seed == null ? drawn : seed;
    try {
      Matrix matrix = Matrix.of(nodes, workloads(), faults, duration, secure, from);
      List<CellPlan> cells =
          smoke ? matrix.smoke(sandbox) : all ? matrix.everything(sandbox) : matrix.asked();
      return cells.stream()
          // An older release has no other protocol, which is an error only if that was asked for.
          .filter(cell ->
              protocol == Protocol.STELE || faults != null || !cell.fault().needsOlderServers())
          .map(cell -> oneFollower ? cell.throughOneFollower() : cell)
          .map(cell -> cell.through(protocol))
          .toList();
    } catch (IllegalArgumentException wrong) {
      throw CliException.badInput("arguments", String.valueOf(wrong.getMessage()));
    }
  }

  private @Nullable String workloads() {
    return workloads != null || protocol == Protocol.STELE ? workloads : ETCD_WORKLOADS;
  }

  private static int code(CellResult.Verdict verdict) {
    return switch (verdict) {
      case VALID -> VALID;
      case ANOMALIES -> ANOMALIES;
      case UNKNOWN, INVALID -> NO_PASS;
    };
  }
}
