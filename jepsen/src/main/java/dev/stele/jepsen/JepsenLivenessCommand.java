// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliException;
import dev.stele.jepsen.liveness.LivenessRun;
import dev.stele.jepsen.liveness.Outage;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele jepsen liveness}. */
@Command(
    name = "liveness",
    header = "Check that a quorum makes progress while all other nodes stay broken.",
    description = {
      "Each round overlaps random faults with membership changes, mostly on slow links. Then all"
          + " nodes but a quorum fail permanently. The quorum must elect a leader, take writes,"
          + " catch up, serve watches, keep a lease and replace the failed nodes.",
      "",
      "Writes report.txt, the nodes' logs and the clients' histories to a new directory in --out."
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:every round made progress, and the safety checks passed",
      "1:the cluster or the client was stuck, or broke a guarantee",
      "2:bad input; nothing was done",
      "3:the run proves nothing, for example because a node did not start"
    },
    footer = {
      "  stele jepsen liveness",
      "  stele jepsen liveness --duration 30m --seed 7",
      "  stele jepsen liveness --lost-disks --tls",
      "  stele jepsen liveness --fault dns --tls --duration 5m",
      "  stele jepsen liveness --fault ports"
    })
public final class JepsenLivenessCommand extends SandboxCommand {
  private static final int PASSED = 0;
  private static final int VIOLATED = 1;
  private static final int INVALID = 3;
  private static final String DNS = "dns";
  private static final String PORTS = "ports";

  /** The faults that run instead of rounds. */
  private static final List<String> SCENARIOS = List.of(DNS, PORTS);

  private static final String FAULTS =
      Stream.of(Outage.values()).map(Outage::optionName).collect(Collectors.joining(","));

  @Option(
      names = "--duration",
      paramLabel = "DURATION",
      description = "How long to start new rounds, 1s to 24h (default: 10m).")
  private Duration duration = Duration.ofMinutes(10);

  @Option(
      names = "--bound",
      paramLabel = "DURATION",
      description = "How long each condition of progress may take, 1s to 24h (default: 2m).")
  private Duration bound = Duration.ofMinutes(2);

  @Option(
      names = "--seed",
      paramLabel = "N",
      description = "Repeat the random choices of an earlier run (default: random).")
  private long seed = ThreadLocalRandom.current().nextInt(1_000_000);

  @Option(
      names = "--fault",
      paramLabel = "NAME,…",
      description =
          "The faults to choose from, such as hung-disk,killed (default: all). Or only dns: instead"
              + " of rounds, name lookups fail and hang, and no call may fail. Or only ports: nodes"
              + " restart behind a firewall, and must elect a leader over Raft's port. That needs"
              + " nft and network namespaces.")
  private String faults = FAULTS;

  @Option(
      names = "--lost-disks",
      description =
          "Instead of rounds, delete voters' data directories. They must rejoin by themselves.")
  private boolean lostDisks;

  @Option(names = "--tls", description = "The nodes require TLS.")
  private boolean tls;

  @Option(
      names = "--mutant",
      paramLabel = "NAME",
      description = "Inject the bug " + LivenessRun.MUTANT + ", which --lost-disks must detect.")
  private @Nullable String mutant;

  @Option(
      names = "--server",
      paramLabel = "FILE",
      description = "The 'stele' launcher of another build to test (default: this one).")
  private @Nullable Path server;

  @Option(
      names = "--out",
      paramLabel = "DIR",
      description = "The directory for the results (default: jepsen-liveness).")
  private Path out = Path.of("jepsen-liveness");

  @Override
  int run() throws IOException, InterruptedException, SandboxException {
    requireInRange("--duration", duration, 1);
    requireInRange("--bound", bound, 1);
    List<Outage> outages = outages();
    if (server != null && !Files.isExecutable(terminal().resolve(server))) {
      throw CliException.badInput(
          "--server",
          "must be the 'stele' script of a build, but " + server + " is not executable");
    }
    if (mutant != null && !mutant.equals(LivenessRun.MUTANT)) {
      throw CliException.badInput(
          "--mutant", "must be " + LivenessRun.MUTANT + ", but is '" + mutant + "'");
    }
    Path launcher = launcher();
    Path nodes = server == null ? launcher : terminal().resolve(server).toAbsolutePath();
    Path folder = Files.createDirectories(terminal().resolve(out).toAbsolutePath());
    if (Sandbox.isInside(terminal().environment())) {
      endWithInput();
      return run(nodes, outages, Files.createTempDirectory(folder, "seed-" + seed + "-"));
    }
    List<String> command =
        new ArrayList<>(
            List.of(
                launcher.toString(),
                "jepsen",
                "liveness",
                "--duration=" + duration.toSeconds() + "s",
                "--bound=" + bound.toSeconds() + "s",
                "--seed=" + seed,
                "--fault=" + faults,
                "--server=" + nodes,
                "--lost-disks=" + lostDisks,
                "--tls=" + tls,
                "--out=" + folder));
    if (mutant != null) {
      command.add("--mutant=" + mutant);
    }
    return sandbox().run(command, true);
  }

  private Sandbox sandbox() throws SandboxException {
    if (!faults.equals(PORTS)) {
      // Its proxies can delay traffic on any kernel, and need no privileges.
      return Sandbox.LOOPBACK;
    }
    Sandbox.Tools.require(List.of("nft"));
    Sandbox sandbox = Sandbox.best();
    if (sandbox == Sandbox.LOOPBACK) {
      throw new SandboxException(
          "--fault ports needs network namespaces, which this user may not create. Run it as root,"
              + " outside of a container or in a privileged one");
    }
    return sandbox;
  }

  private List<Outage> outages() {
    List<String> names = List.of(faults.split(",", -1));
    for (String scenario : SCENARIOS) {
      if (names.contains(scenario) && (lostDisks || names.size() > 1)) {
        throw CliException.badInput(
            "--fault", scenario + " cannot be combined with other faults or --lost-disks");
      }
    }
    return SCENARIOS.contains(faults)
        ? List.of()
        : names.stream().map(JepsenLivenessCommand::outage).toList();
  }

  private static Outage outage(String name) {
    return Stream.of(Outage.values())
        .filter(outage -> outage.optionName().equals(name))
        .findFirst()
        .orElseThrow(() ->
            CliException.badInput(
                "--fault",
                "must be among " + FAULTS + ", or be dns or ports, but has '" + name + "'"));
  }

  private int run(Path nodes, List<Outage> outages, Path folder)
      throws IOException, InterruptedException {
    try (PrintWriter report =
        new PrintWriter(Files.newBufferedWriter(folder.resolve("report.txt")), true)) {
      Consumer<String> history =
          line -> {
            report.println(Instant.now().truncatedTo(ChronoUnit.MILLIS) + " " + line);
            note(line);
          };
      history.accept("seed " + seed + ", results in " + folder);
      try {
        boolean ports = faults.equals(PORTS);
        LivenessRun run =
            new LivenessRun(
                nodes, folder, terminal().environment(), tls, mutant != null, ports, history);
        List<String> violations;
        if (lostDisks) {
          violations = run.loseDisks(seed, bound);
        } else if (faults.equals(DNS)) {
          violations = run.breakDns(seed, duration, bound);
        } else if (ports) {
          violations = run.closePorts(seed, duration, bound);
        } else {
          violations = run.run(seed, outages, duration, bound);
        }
        violations.forEach(violation -> history.accept("FAILED: " + violation));
        if (!violations.isEmpty()) {
          return VIOLATED;
        }
        history.accept("passed");
        return PASSED;
      } catch (IOException | CompletionException e) {
        history.accept("INVALID: " + e.getMessage());
        return INVALID;
      }
    }
  }
}
