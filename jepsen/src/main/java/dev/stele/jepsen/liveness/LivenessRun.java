// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.jepsen.mutants.Mutant.Activation;
import dev.stele.jepsen.run.BackgroundLoad;
import dev.stele.jepsen.run.CellResult.Verdict;
import dev.stele.jepsen.run.CellResult.WorkloadResult;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Function;

/** Runs {@link Round}s on one cluster, in this process's sandbox, and checks safety. */
public final class LivenessRun {
  private static final List<String> SETTINGS =
      List.of(
          // The defaults are too short for these round trips.
          "raft.election-timeout-min=1s",
          "raft.election-timeout-max=1500ms",
          // A node that misses one burst needs the log, and after two it needs a snapshot.
          "raft.segment-size=1MiB",
          "raft.keep-log=12MiB",
          "log.slow=0s");

  /** Short-lived nodes under a light load would spend most of their CPU time on compiling. */
  private static final String JAVA_OPTIONS = "-XX:-UsePerfData -XX:CompileThresholdScaling=1 ";

  /** The rounds take these in turns. Fast links allow other races than slow ones. */
  private static final List<Links> LINKS =
      List.of(new Links(10, 250), new Links(10, 80), new Links(1_000, 0));

  /** The mutant that {@link #loseDisks} must detect, and the resource with its rules. */
  public static final String MUTANT = "former-self-votes";

  public static final String MUTANT_RULES = "/dev/stele/jepsen/liveness/" + MUTANT + ".btm";

  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(12);

  private final SandboxCluster cluster;
  private final Path folder;
  private final Consumer<String> history;

  private record Links(long megabits, long roundTripMillis) {}

  /**
   * Prepares a cluster.
   *
   * @param launcher starts the nodes
   * @param folder receives the nodes' logs and the clients' histories
   * @param environment of this process
   * @param tls whether the nodes require TLS
   * @param mutated whether they have the {@link #MUTANT}
   * @param forPorts whether they have all listeners and the default settings, for {@link
   *     #closePorts}
   * @param history receives each step
   */
  public LivenessRun(
      Path launcher,
      Path folder,
      Map<String, String> environment,
      boolean tls,
      boolean mutated,
      boolean forPorts,
      Consumer<String> history)
      throws IOException {
    String options = JAVA_OPTIONS + environment.getOrDefault(Sandbox.JAVA_OPTIONS, "");
    Map<String, String> servers = new HashMap<>(Map.of(Sandbox.JAVA_OPTIONS, options));
    if (mutated) {
      servers.putAll(Activation.agent(List.of(MUTANT_RULES), folder));
    }
    SandboxCluster.Plan plan =
        new SandboxCluster.Plan(
            GrayFaults.withFewDescriptors(launcher, folder),
            environment,
            Nodes.VOTERS,
            forPorts ? List.of() : SETTINGS,
            servers,
            folder.resolve("logs"),
            false,
            true,
            false,
            false,
            tls,
            forPorts);
    this.cluster = SandboxCluster.create(plan, Nodes.ADDRESSES);
    this.folder = folder;
    this.history = history;
  }

  /**
   * Starts rounds for {@code duration}, or until one fails.
   *
   * @param outages the faults to choose from
   * @param bound for each condition of progress
   * @return the violations; empty if the run passed
   * @throws IOException if the run proves nothing
   */
  public List<String> run(long seed, List<Outage> outages, Duration duration, Duration bound)
      throws IOException, InterruptedException {
    return run(
        seed,
        bound,
        (nodes, client, progress, random) -> {
          long until = System.nanoTime() + duration.toNanos();
          for (int round = 0; round == 0 || System.nanoTime() - until < 0; round++) {
            Duration roundTrip = shapeLinks(nodes, round);
            Random choices = new Random(random.nextLong());
            new Round(nodes, client, progress, roundTrip, outages, choices, history).run();
          }
        });
  }

  /** Runs {@link LostDisks} instead of rounds. */
  public List<String> loseDisks(long seed, Duration bound)
      throws IOException, InterruptedException {
    return run(
        seed,
        bound,
        (nodes, client, progress, random) -> {
          // A round trip leaves time to interrupt a repair.
          nodes.network().shape(100_000_000, Duration.ofMillis(40));
          new LostDisks(nodes, client, progress, history).run();
        });
  }

  /** Runs a {@link DnsOutage} of this duration instead of rounds. */
  public List<String> breakDns(long seed, Duration duration, Duration bound)
      throws IOException, InterruptedException {
    return run(
        seed,
        bound,
        // Relays take the spare addresses, and would refuse the operator's calls.
        nodes -> cluster.endpoints(),
        (nodes, client, progress, random) ->
            new DnsOutage(cluster, nodes, client, progress, history).run(duration));
  }

  /** Runs {@link ClosedPorts} instead of rounds. The sandbox must have namespaces. */
  public List<String> closePorts(long seed, Duration duration, Duration bound)
      throws IOException, InterruptedException {
    return run(
        seed,
        bound,
        _ -> cluster.endpoints(),
        (nodes, client, progress, _) ->
            new ClosedPorts(cluster.packets(), nodes, client, progress, history)
                .run(seed, duration));
  }

  private interface Scenario {
    void run(Nodes nodes, StoreClient client, Progress progress, SplittableRandom random)
        throws IOException, InterruptedException, Violation;
  }

  private List<String> run(long seed, Duration bound, Scenario scenario)
      throws IOException, InterruptedException {
    return run(seed, bound, Nodes::endpoints, scenario);
  }

  private List<String> run(
      long seed, Duration bound, Function<Nodes, List<String>> endpoints, Scenario scenario)
      throws IOException, InterruptedException {
    for (ServerNode node : cluster.nodes()) {
      node.start();
    }
    cluster.awaitReady(Nodes.START_TIMEOUT);
    Nodes nodes = new Nodes(cluster, history);
    SplittableRandom random = new SplittableRandom(seed);
    List<String> violations = new ArrayList<>();
    try (StoreClient client =
        nodes.client().endpoints(endpoints.apply(nodes)).requestTimeout(REQUEST_TIMEOUT).build()) {
      Progress progress = new Progress(nodes, client, bound, history);
      defineKind(client, progress);
      BackgroundLoad load = new BackgroundLoad(client, random.split());
      try {
        scenario.run(nodes, client, progress, random);
      } catch (Violation violation) {
        violations.add(violation.getMessage());
      }
      checkSafety(load, violations);
    }
    return violations;
  }

  /** Retries, because the first call of a cold JVM can time out on a busy machine. */
  private static void defineKind(StoreClient client, Progress progress)
      throws IOException, InterruptedException {
    KindPolicy policy =
        KindPolicy.bytes().withMaxBodyBytes(Round.BURST_BODY_BYTES).withMaxFacts(Integer.MAX_VALUE);
    try {
      progress.await(
          "the first write is acknowledged",
          () -> client.facts().put(Keys.kind(KeySpace.KIND), policy).join(),
          any -> true);
    } catch (Violation notStarted) {
      throw new IOException(notStarted.getMessage(), notStarted);
    }
  }

  private Duration shapeLinks(Nodes nodes, int round) {
    Links links = LINKS.get(round % LINKS.size());
    Duration roundTrip = Duration.ofMillis(links.roundTripMillis());
    nodes.network().shape(links.megabits() * 1_000_000, roundTrip);
    history.accept(
        "round "
            + (round + 1)
            + ": voters "
            + nodes.voters()
            + ", links of "
            + links.megabits()
            + " Mbit/s and "
            + links.roundTripMillis()
            + " ms");
    return roundTrip;
  }

  private void checkSafety(BackgroundLoad load, List<String> violations)
      throws IOException, InterruptedException {
    // A stuck cluster answers no final reads, so its histories may be inconclusive.
    boolean serves = violations.isEmpty();
    List<WorkloadResult> results = load.check(serves, folder);
    for (WorkloadResult result : results) {
      violations.addAll(result.anomalies());
      history.accept(result.workload() + ": " + result.ok() + " operations, " + result.verdict());
    }
    try {
      int terms = Elections.requireOneLeaderPerTerm(folder.resolve("logs"));
      history.accept("one leader in each of " + terms + " terms");
    } catch (Violation violation) {
      violations.add(violation.getMessage());
    }
    if (violations.isEmpty() && results.stream().anyMatch(it -> it.verdict() != Verdict.VALID)) {
      throw new IOException("a history is inconclusive: " + results);
    }
  }
}
