// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.aging;

import dev.stele.client.Cluster;
import dev.stele.client.ClusterNode;
import dev.stele.client.ListOptions;
import dev.stele.client.NodeChange;
import dev.stele.client.Selector;
import dev.stele.client.StateComparison;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.jepsen.aging.NodeProbe.Metrics;
import dev.stele.jepsen.mutants.Mutant.Activation;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Ages a cluster of three nodes in this process's sandbox. The first node is measured. It leads
 * most of the time and is never restarted, because a restart would hide leaks. The third node is
 * restarted regularly, and replaced at the end.
 */
public final class AgingRun {
  /** Byteman rules that accelerate the timers that have no setting. */
  public static final String TIMERS = "/dev/stele/jepsen/aging/timers.btm";

  /** The mutants that this run must detect. Each has a file of Byteman rules. */
  public static final List<String> MUTANTS = List.of("files-unmerged", "window-kept");

  /** Fast timers, and buffers so small that they are full before the first sample. */
  private static final List<String> SETTINGS =
      List.of(
          "storage.flush-interval=100ms",
          "storage.scrub-interval=3s",
          "compaction.keep-age=2s",
          "compaction.keep-size=2MiB",
          "members.report-interval=0s",
          "storage.block-cache=1MiB",
          "storage.row-cache=64KiB",
          "storage.write-buffer=6MiB",
          "raft.segment-size=1MiB",
          "raft.keep-log=2MiB",
          // Each sample pauses the leader for a full garbage collection.
          "raft.election-timeout-min=1500ms",
          "raft.election-timeout-max=3s");

  /** The size of the watch cache, which is the largest bounded buffer. */
  private static final long FILL_BYTES = ((long) NodeProbe.HEAP_MIB << 20) / 16;

  private static final String CLIENTS_POOL = "pool=\"clients\"";

  /** About 1 KiB for each long-lived client. */
  private static final long CHARGE_TOLERANCE_BYTES = Residents.COUNT << 10;

  private static final int SAMPLES_PER_RESTART = 7;
  private static final Duration THREE_RESTARTS_EVERY = Duration.ofMinutes(3);
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final Duration CHANGE_TIMEOUT = Duration.ofMinutes(2);

  /** Generous, because the Byteman agent slows a start. */
  private static final Duration START_TIMEOUT = Duration.ofMinutes(5);

  private final SandboxCluster cluster;
  private final Path folder;
  private final Consumer<String> progress;
  private final Map<Resource, List<Long>> samples = new EnumMap<>(Resource.class);

  private AgingRun(SandboxCluster cluster, Path folder, Consumer<String> progress) {
    this.cluster = cluster;
    this.folder = folder;
    this.progress = progress;
  }

  /** The resource with the rules of one of {@link #MUTANTS}. */
  public static String rules(String mutant) {
    return "/dev/stele/jepsen/aging/" + mutant + ".btm";
  }

  /**
   * Starts the cluster.
   *
   * @param folder receives the logs and the samples
   * @param environment of this process
   * @param mutants to inject into the nodes
   */
  public static AgingRun start(
      Path launcher,
      Path folder,
      Map<String, String> environment,
      List<String> mutants,
      Consumer<String> progress)
      throws IOException {
    List<String> rules = new ArrayList<>(List.of(TIMERS));
    mutants.forEach(mutant -> rules.add(rules(mutant)));
    Map<String, String> servers = new HashMap<>(Activation.agent(rules, folder));
    servers.put(
        Sandbox.JAVA_OPTIONS,
        String.join(
            " ",
            "-XX:-UsePerfData",
            NodeProbe.JAVA_OPTIONS,
            environment.getOrDefault(Sandbox.JAVA_OPTIONS, "")));
    servers.put("STELE_SERVER_HEAP", NodeProbe.HEAP_MIB + "m");
    Path logs = folder.resolve("logs");
    SandboxCluster cluster =
        SandboxCluster.create(
            new SandboxCluster.Plan(
                launcher,
                environment,
                3,
                SETTINGS,
                servers,
                logs,
                false,
                false,
                false,
                false,
                true,
                false));
    for (ServerNode node : cluster.nodes()) {
      node.start();
    }
    cluster.awaitReady(START_TIMEOUT);
    AgingRun run = new AgingRun(cluster, folder, progress);
    try (StoreClient node = run.client(cluster.endpoints(), cluster.nodes().get(0).id())) {
      QuietLoad.admitOperator(node);
    }
    return run;
  }

  /**
   * Runs the load for about {@code duration}, and returns the trend of every resource.
   *
   * @throws IOException if a node or the load failed, or a timer did not fire
   */
  public List<Trend> age(Duration duration) throws IOException, InterruptedException {
    ServerNode measured = cluster.nodes().get(0);
    NodeProbe probe = new NodeProbe(measured);
    long restarts = 3 * Math.max(1, duration.dividedBy(THREE_RESTARTS_EVERY));
    try (StoreClient operator = client(cluster.endpoints(), QuietLoad.OPERATOR);
        Residents residents = new Residents()) {
      change(operator, each -> each.transferLeadership(measured.id()));
      QuietLoad load = new QuietLoad(cluster, operator);
      load.start(FILL_BYTES);
      residents.connect(measured.endpoint(), cluster.credentials(QuietLoad.OPERATOR));
      long whenNew = charge(probe);
      residents.start();
      long began = System.nanoTime();
      for (long done = 1; done <= restarts && !residents.hasFailed(); done++) {
        restart(operator);
        sampleUntil(began + duration.toNanos() / restarts * done, probe);
        progress.accept("aged " + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - began) + " s");
      }
      load.stop();
      stopAndCompareCharge(residents, whenNew, probe);
      progress.accept(load.summary());
    } finally {
      writeSamples();
    }
    progress.accept(firedTimers(probe.metrics()));
    return samples.entrySet().stream()
        .map(each -> Trend.of(each.getKey(), each.getValue()))
        .toList();
  }

  /** A finding of the run, as opposed to a failure to complete it. */
  public static final class GrowthException extends IOException {
    private static final long serialVersionUID = 1;

    GrowthException(String message) {
      super(message);
    }
  }

  private void stopAndCompareCharge(Residents residents, long whenNew, NodeProbe probe)
      throws IOException, InterruptedException {
    try {
      progress.accept(residents.stop());
    } catch (IOException failed) {
      // Charges that grow fast exhaust the pool before the run ends.
      if (residents.hasReachedLimit()) {
        requireSameCharge(whenNew, charge(probe));
      }
      throw failed;
    }
    requireSameCharge(whenNew, charge(probe));
  }

  private static long charge(NodeProbe probe) throws IOException {
    return probe.metrics().sum("stele_memory_used_bytes", CLIENTS_POOL);
  }

  private static void requireSameCharge(long whenNew, long whenOld) throws GrowthException {
    if (whenOld - whenNew > CHARGE_TOLERANCE_BYTES) {
      throw new GrowthException(
          "idle clients are charged "
              + (whenOld >> 10)
              + " KiB, but were charged "
              + (whenNew >> 10)
              + " KiB when they were new");
    }
  }

  /** Makes the third node the leader, so that the measured one also changes its role. */
  private void restart(StoreClient operator) throws IOException {
    ServerNode node = cluster.nodes().get(2);
    change(operator, each -> each.transferLeadership(node.id()));
    change(operator, each -> each.transferLeadership(cluster.nodes().get(0).id()));
    node.restart();
    cluster.awaitReady(START_TIMEOUT);
    // CPU time, because the elapsed time mostly shows what else runs on the machine.
    Duration used =
        ProcessHandle.of(node.pid())
            .flatMap(process -> process.info().totalCpuDuration())
            .orElseThrow(() -> new IOException("cannot read the CPU time of " + node));
    record(Resource.RESTART, used.toMillis());
  }

  private void sampleUntil(long untilNanos, NodeProbe probe)
      throws IOException, InterruptedException {
    for (int left = SAMPLES_PER_RESTART; left > 0; left--) {
      // On a slow machine the restart may have used up the time. The load must still progress.
      long pause =
          Math.max(TimeUnit.MILLISECONDS.toNanos(500), (untilNanos - System.nanoTime()) / left);
      TimeUnit.NANOSECONDS.sleep(pause);
      probe.sample().forEach(this::record);
    }
  }

  private void record(Resource resource, long value) {
    samples.computeIfAbsent(resource, unused -> new ArrayList<>()).add(value);
  }

  private void writeSamples() throws IOException {
    List<String> lines = new ArrayList<>();
    samples.forEach((resource, values) ->
        lines.add(
            values.stream()
                .map(String::valueOf)
                .collect(Collectors.joining(",", resource.label() + ",", ""))));
    Files.write(folder.resolve("samples.csv"), lines);
  }

  /** A run in which the periodic work never happened has shown nothing about it. */
  private static String firedTimers(Metrics metrics) throws IOException {
    long compactions = metrics.sum("stele_janitor_items_total", "\"done\",task=\"history\"");
    long sessions = metrics.sum("stele_janitor_items_total", "\"done\",task=\"sessions\"");
    long leases = metrics.sum("stele_leases_lost_total", "");
    long scrubs = metrics.sum("stele_scrub_passes_total", "sound");
    String summary =
        compactions
            + " compactions, "
            + sessions
            + " expired sessions, "
            + leases
            + " ended leases, "
            + scrubs
            + " scrubs";
    if (compactions == 0 || sessions == 0 || leases == 0 || scrubs == 0) {
      throw new IOException("a periodic task never ran: " + summary);
    }
    return summary;
  }

  /** Replaces the third node by a new one, and checks that all nodes have the same state. */
  public void replaceNode() throws IOException {
    ServerNode old = cluster.nodes().get(2);
    ServerNode fresh = cluster.newcomer();
    old.kill();
    fresh.start();
    try (StoreClient operator = client(cluster.endpoints().subList(0, 2), QuietLoad.OPERATOR)) {
      change(operator, each -> each.removeNode(old.id()));
      fresh.awaitListening();
      ClusterNode node = new ClusterNode(fresh.id(), fresh.endpoint(), fresh.peerAddress(), false);
      change(operator, each -> each.addNode(node));
      requireEqualStates(operator);
      progress.accept(fresh + " replaced " + old + " and has the same state as the others");
    } finally {
      fresh.kill();
    }
  }

  /** Retries while a node misses the comparison's short timeout, as a young one may. */
  private static void requireEqualStates(StoreClient operator) throws IOException {
    long until = System.nanoTime() + CHANGE_TIMEOUT.toNanos();
    StateComparison states;
    do {
      states = operator.cluster().compareStates().join();
    } while (!states.complete() && System.nanoTime() - until < 0);
    if (!states.equal() || !states.complete()) {
      throw new IOException("the nodes did not report equal states: " + states.nodes());
    }
  }

  /** Takes a backup, restores it as a new cluster, and compares the facts. */
  public void restoreBackup() throws IOException {
    Path backup = folder.resolve("backup.snapshot");
    List<String> saved = facts(cluster.endpoints().subList(0, 2));
    cluster.backUp(QuietLoad.OPERATOR, cluster.nodes().get(0), backup);
    cluster.killAll();
    ServerNode restored = cluster.restored(backup);
    restored.start();
    SandboxCluster.awaitReady(List.of(restored), START_TIMEOUT);
    List<String> found = facts(List.of(restored.endpoint()));
    restored.kill();
    if (saved.isEmpty() || !found.equals(saved)) {
      throw new IOException(
          "the "
              + found.size()
              + " restored facts differ from the "
              + saved.size()
              + " saved ones");
    }
    progress.accept("a backup restored all " + saved.size() + " facts of the load");
  }

  /** The load's facts, without those that end with their leases. */
  private List<String> facts(List<String> endpoints) {
    try (StoreClient operator = client(endpoints, QuietLoad.OPERATOR)) {
      return operator
          .facts()
          .raw()
          .list(Selector.prefix(QuietLoad.PREFIX), ListOptions.defaults())
          .join()
          .facts()
          .stream()
          .filter(fact -> fact.lease().isEmpty())
          .map(fact -> fact.key() + "=" + HexFormat.of().formatHex(fact.body()))
          .toList();
    }
  }

  private StoreClient client(List<String> endpoints, String caller) {
    StoreClientBuilder builder = StoreClient.builder().endpoints(endpoints).requestTimeout(TIMEOUT);
    cluster.identify(builder, caller);
    return builder.build();
  }

  /** Repeats a membership or leadership change until it is complete. */
  private static void change(
      StoreClient operator, Function<Cluster, CompletableFuture<NodeChange>> request)
      throws IOException {
    long until = System.nanoTime() + CHANGE_TIMEOUT.toNanos();
    String obstacle = "";
    while (System.nanoTime() - until < 0) {
      try {
        NodeChange change = request.apply(operator.cluster()).join();
        if (change.done()) {
          return;
        }
        obstacle = change.waitingFor();
      } catch (CompletionException e) {
        obstacle = String.valueOf(e.getCause());
      }
    }
    throw new IOException(
        "a cluster change timed out after " + CHANGE_TIMEOUT.toSeconds() + " s: " + obstacle);
  }
}
