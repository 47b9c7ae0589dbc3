// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Meter;
import dev.stele.bench.load.Workload;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.GcPause;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Generates and measures the load of each row on one cluster. Used by one thread. */
final class RowLoad implements Comparison.Load {
  private static final int CONNECTIONS = 4;
  private static final int LEASES = 1_000;

  /** Writes have the longest code path, and it runs on all nodes. */
  private static final int PUT_WARMUP_WEIGHT = 4;

  private final Cluster cluster;
  private final LoadRunner runner;
  private final Times times;
  private final FirstSeconds first;
  private final ApplicationRows application;
  private final KubernetesRows kubernetes;
  private final Map<Target, Driver> drivers = new HashMap<>();

  /** Includes the leader, so that no client keeps sending through a former one. */
  private record Target(Client client, int leader, boolean follower) {}

  RowLoad(Cluster cluster, LoadRunner runner, Times times) {
    this.cluster = cluster;
    this.runner = runner;
    this.times = times;
    this.first = new FirstSeconds(cluster, times.paced());
    this.application = new ApplicationRows(cluster, times);
    this.kubernetes = new KubernetesRows(cluster, runner);
  }

  private Driver driver(Plan.Step step) throws IOException {
    Target target =
        new Target(step.contender().client(), cluster.leader(), step.row().usesFollower());
    Driver driver = drivers.get(target);
    if (driver == null) {
      driver = cluster.connect(target.client(), CONNECTIONS, target.follower());
      drivers.put(target, driver);
    }
    return driver;
  }

  /**
   * A JVM recompiles when the load changes. That affects rows with few clients most, because they
   * make too few calls to trigger compilation soon, so these run last.
   */
  @Override
  public void warmUp(List<Plan.Step> steps) throws IOException, InterruptedException {
    List<Plan.Step> loads =
        steps.stream()
            .filter(step -> warmupWeight(step) > 0)
            .sorted(Comparator.comparingInt(step -> -step.row().clients))
            .toList();
    Set<Boolean> filled = new HashSet<>();
    for (Plan.Step step : loads) {
      // On Stele, etcd's protocol has keys of its own.
      if (filled.add(step.contender().client() == Client.ETCD)) {
        Operations.fill(runner, driver(step), Operations.PREFIX, 0, Operations.KEYS);
      }
    }
    int whole = loads.stream().mapToInt(RowLoad::warmupWeight).sum();
    for (Plan.Step step : loads) {
      Duration share = times.warmup().multipliedBy(warmupWeight(step)).dividedBy(whole);
      Measured unusedCold = load(step, Duration.ZERO, share);
    }
    // Only pauses during the measured rows count.
    var unused = cluster.newGcPauses();
  }

  private static int warmupWeight(Plan.Step step) {
    return switch (step.row().kind) {
      case PUT -> PUT_WARMUP_WEIGHT;
      case GET, LOCAL_GET, MIX, TRANSACTION, WATCH, LEASE, CLAIM, FAILOVER -> 1;
      default -> 0;
    };
  }

  @Override
  public Measured measure(Plan.Step step) throws IOException, InterruptedException {
    Row row = step.row();
    Client client = step.contender().client();
    return switch (row.kind) {
      case NEW_CLUSTER -> first.onNewCluster(client, row);
      case NEW_LEADER -> first.atNewLeader(client, times.measured(row));
      case LOCK, EMBEDDED -> application.measure(client, row);
      case MEMORY -> Machine.residentMemory(cluster);
      case GC_PAUSE -> longestPause();
      case KUBERNETES -> kubernetes.measure(driver(step), row);
      case FAILOVER -> FaultRows.failover(cluster, runner, driver(step));
      case RESTART -> {
        Operations.fill(runner, driver(step), "restart/", 0, times.restartKeys());
        yield FaultRows.restart(cluster);
      }
      case LARGE_STORE -> {
        Operations.fillLarge(runner, driver(step), times.largeMegabytes());
        yield Machine.residentMemory(cluster);
      }
      default -> load(step, times.settle(row), times.measured(row)).requireOperations();
    };
  }

  private Measured load(Plan.Step step, Duration settle, Duration measured)
      throws IOException, InterruptedException {
    Row row = step.row();
    Driver driver = driver(step);
    if (row.kind == Row.Kind.WATCH) {
      return new WatchRows(runner, driver).measure(cluster, row, settle, measured);
    } else if (row.kind == Row.Kind.CLAIM) {
      return new ClaimRows(runner, driver).measure(cluster, row, measured);
    }
    int each = row.kind == Row.Kind.LEASE && !row.hasDelay() ? LEASES / row.clients : 1;
    Workload workload =
        row.kind == Row.Kind.LEASE
            ? renewals(driver, row.clients, each)
            : Operations.of(row, driver);
    CpuWindow cpu = new CpuWindow(cluster);
    Meter meter =
        runner.run(workload, runner.lasting(settle), cpu.during(runner.lasting(measured)));
    return Measured.of(
        row,
        meter.latencies().spread(),
        meter.operations() * each,
        meter.failures(),
        meter.seconds(),
        cpu.used(),
        Measured.errors(meter));
  }

  /** Clients that each renew {@code each} leases in one operation. */
  private static Workload renewals(Driver driver, int callers, int each)
      throws IOException, InterruptedException {
    List<String> leases = Operations.grant(driver, callers * each);
    List<LoopOperation> clients = new ArrayList<>();
    for (int from = 0; from < leases.size(); from += each) {
      List<String> own = leases.subList(from, from + each);
      clients.add(due -> driver.renew(own));
    }
    return Workload.of(clients);
  }

  private Measured longestPause() throws IOException {
    List<GcPause> pauses = cluster.newGcPauses();
    GcPause longest =
        pauses.stream()
            .max(Comparator.comparingDouble(GcPause::millis))
            .orElseThrow(() -> new IOException("no GC pause was logged during the selected rows"));
    return Measured.of(longest.millis(), longest.phase() + "; the longest of " + pauses.size());
  }

  @Override
  public void close() {
    drivers.values().forEach(Driver::close);
  }
}
