// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Machine.Processes;
import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Row.Figure;
import dev.stele.bench.compare.Runner.Bench;
import dev.stele.bench.compare.Runner.Bench.Load;
import dev.stele.bench.compare.Runner.Bench.Session;
import dev.stele.bench.load.ClosedLoop;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.NothingYetException;
import dev.stele.bench.load.Spread;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/** Generates and measures the load of each row. Used by one thread. */
public final class RowLoad implements Bench {
  private static final int LEASES = 1_000;
  private static final long LEASE_TTL_MILLIS = 60_000;
  private static final long GRANT_SECONDS = 30;

  /** A warm-up whose operations hang ends after this multiple of its duration. */
  private static final int WARM_UP_STRETCH_MAX = 5;

  private final Times times;
  private final ScheduledExecutorService timer;
  private final LoadClock clock;
  private final WatchRows watches;
  private final ClaimRows claims;
  private final FaultRows faults;
  private final FirstSeconds first;
  private final KubernetesRows kubernetes;
  private int leaseRuns;

  /**
   * Creates a load generator.
   *
   * @param timer for the loads; the caller closes it
   * @param clock for measuring and waiting
   */
  public RowLoad(Times times, ScheduledExecutorService timer, LoadClock clock) {
    this.times = times;
    this.timer = timer;
    this.clock = clock;
    this.watches = new WatchRows(timer, clock);
    this.claims = new ClaimRows(timer, clock);
    this.faults = new FaultRows(times, timer, clock);
    this.kubernetes = new KubernetesRows(timer, clock);
    this.first = new FirstSeconds(times.first());
  }

  @Override
  public void warmUp(List<Load> loads, Duration duration) throws IOException, InterruptedException {
    try {
      runWarmUp(loads, duration);
    } finally {
      // Only pauses during the measured rows count.
      var unused = loads.get(0).session().cluster().newGcPauses();
    }
  }

  private void runWarmUp(List<Load> loads, Duration duration)
      throws IOException, InterruptedException {
    Driver first = loads.get(0).session().driver();
    Operations.fill(first, Operations.PREFIX, 0, Operations.KEYS, timer, clock);
    List<WarmUp.Step> steps = WarmUp.steps(loads, duration);
    long lastStartNanos = clock.getAsLong() + duration.multipliedBy(WARM_UP_STRETCH_MAX).toNanos();
    @Nullable IOException failure = null;
    for (WarmUp.Step step : steps) {
      if (clock.getAsLong() - lastStartNanos > 0) {
        throw new IOException("timed out before it finished", failure);
      }
      IOException now = warm(step);
      // The other loads still need their warm-up.
      failure = now == null ? failure : now;
    }
    if (failure != null) {
      throw failure;
    }
  }

  /** Runs one load; returns why it failed, or null. */
  private @Nullable IOException warm(WarmUp.Step step) throws InterruptedException {
    try {
      // Results from cold servers are discarded.
      Measured unused = measure(step.session(), step.row(), Duration.ZERO, step.duration());
      return null;
    } catch (NothingYetException slow) {
      // The time was too short for a result, but the load ran.
      return null;
    } catch (IOException | RuntimeException failure) {
      return new IOException(step.row().title() + ": " + failure.getMessage(), failure);
    }
  }

  @Override
  public Measured measure(Session session, Row row) throws IOException, InterruptedException {
    return measure(session, row, times.settle(), times.measured(row));
  }

  private Measured measure(Session session, Row row, Duration settle, Duration measured)
      throws IOException, InterruptedException {
    return switch (row.kind()) {
      case PUT, GET, LOCAL_GET, MIX, TRANSACTION ->
          closed(session, row, Operations.of(row, session.driver()), 1, settle, measured);
      case FIRST_SECONDS, FIRST_RENEWALS -> first.measure(session.cluster(), row);
      case FIRST_TERM -> FirstSeconds.atNewLeader(session.cluster(), measured);
      case LIGHT_MEMORY -> {
        first.runOnce(session.cluster());
        yield memory(session.cluster());
      }
      case GC_PAUSE -> longestPause(session.cluster());
      case KUBERNETES -> kubernetes.measure(session, row);
      case MEMORY -> memory(session.cluster());
      case WATCH_DELAY -> watches.delay(session, row, settle, measured);
      case WATCH_RATE -> watches.saturated(session, row, settle, measured);
      case LEASE -> leases(session, row, settle, measured);
      case CLAIM -> claims.measure(session, row, measured);
      case FAILOVER -> faults.failover(session, row);
      case RESTART -> faults.restart(session);
    };
  }

  /**
   * A closed loop.
   *
   * @param each how much one operation counts
   */
  private Measured closed(
      Session session,
      Row row,
      List<LoopOperation> clients,
      int each,
      Duration settle,
      Duration measured)
      throws IOException, InterruptedException {
    ClosedLoop loop = new ClosedLoop(clients, timer, clock, () -> false);
    try {
      loop.start();
      clock.sleep(settle.toNanos());
      CpuWindow cpu = new CpuWindow(session.cluster());
      long from = clock.getAsLong();
      loop.meter().start(from);
      clock.sleep(measured.toNanos());
      long to = clock.getAsLong();
      loop.meter().stop(to);
      cpu.end();
      loop.end();
      return result(row, loop, each, (to - from) / 1e9, cpu);
    } finally {
      loop.abandon();
    }
  }

  private static Measured result(Row row, ClosedLoop loop, int each, double seconds, CpuWindow cpu)
      throws IOException {
    long operations = loop.meter().operations() * each;
    if (operations == 0) {
      throw loop.nothing();
    }
    Histogram micros = loop.meter().latencyMicros();
    Spread latency =
        new Spread(
            micros.getValueAtPercentile(50), micros.getValueAtPercentile(99), micros.getMaxValue());
    double perSecond = operations / seconds;
    return new Measured(
        row.figure() == Figure.P50_MILLIS ? latency.p50Micros() / 1e3 : perSecond,
        perSecond,
        latency,
        operations,
        loop.failures(),
        seconds,
        cpu.serverSeconds(),
        cpu.loadSeconds(),
        loop.meter().errors().isEmpty() ? "" : loop.meter().errors().toString());
  }

  private static Measured memory(Cluster cluster) throws IOException {
    long most = Processes.largestBytes(cluster);
    long sum =
        cluster.pids().stream().mapToLong(pid -> pid == 0 ? 0 : Processes.residentBytes(pid)).sum();
    if (sum == 0) {
      throw new IOException("the kernel does not report the nodes' memory usage");
    }
    return Measured.of(
        most / Machine.MEGABYTE,
        String.format(Locale.ROOT, "%,.0f MB in total", sum / Machine.MEGABYTE));
  }

  private static Measured longestPause(Cluster cluster) throws IOException {
    List<GcPause> pauses = cluster.newGcPauses();
    GcPause longest =
        pauses.stream()
            .max(Comparator.comparingDouble(GcPause::millis))
            .orElseThrow(() -> new IOException("no GC pause was logged during the selected rows"));
    return Measured.of(longest.millis(), longest.phase() + "; the longest of " + pauses.size());
  }

  private Measured leases(Session session, Row row, Duration settle, Duration measured)
      throws IOException, InterruptedException {
    Driver driver = session.driver();
    List<String> leases = grant(driver);
    int each = LEASES / row.clients();
    List<LoopOperation> clients = new ArrayList<>();
    for (int client = 0; client < row.clients(); client++) {
      List<String> own = List.copyOf(leases.subList(client * each, (client + 1) * each));
      clients.add(() -> driver.renew(own));
    }
    return closed(session, row, clients, each, settle, measured);
  }

  private List<String> grant(Driver driver) throws IOException, InterruptedException {
    int run = leaseRuns++;
    List<CompletableFuture<String>> asked = new ArrayList<>();
    for (int i = 0; i < LEASES; i++) {
      asked.add(driver.grant("compare-" + run + "-" + i, LEASE_TTL_MILLIS));
    }
    try {
      CompletableFuture.allOf(asked.toArray(CompletableFuture[]::new))
          .get(GRANT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException | ExecutionException failure) {
      throw new IOException("cannot grant the leases: " + ClosedLoop.reason(failure), failure);
    }
    return asked.stream().map(CompletableFuture::join).toList();
  }

  /**
   * Divides the warm-up time among the rows' loads. A JVM recompiles when the load changes. That
   * affects rows with few clients most, because they make too few calls to trigger compilation
   * soon, so these run last. Writes get more than half of the time: their code path is the longest,
   * and runs on all nodes.
   */
  static final class WarmUp {
    /** In this order, one after the other. */
    private static final List<Share> SHARES =
        List.of(
            new Share(Row.PUT_1000, 2),
            new Share(Row.PUT_512, 8),
            new Share(Row.GET_512, 2),
            new Share(Row.WATCH_RATE, 3),
            new Share(Row.LOCAL_GET_64, 2),
            new Share(Row.GET_64, 2),
            new Share(Row.MIX_64, 3),
            new Share(Row.TXN_64, 3),
            new Share(Row.LEASE_RENEWALS, 1),
            new Share(Row.CLAIMS, 1),
            new Share(Row.CLAIMS_SPREAD, 1),
            new Share(Row.WATCH_DELAY, 2),
            new Share(Row.PUT_64, 8),
            new Share(Row.GET_1, 2),
            new Share(Row.PUT_1, 8));

    private WarmUp() {}

    private record Share(Row row, int weight) {}

    /** One load for a while. */
    record Step(Session session, Row row, Duration duration) {}

    /**
     * The loads in order, each through all contenders that have the row.
     *
     * @param duration of the whole warm-up; the time of rows that are not measured goes to the
     *     others
     */
    static List<Step> steps(List<Load> loads, Duration duration) {
      long whole = 0;
      for (Share share : SHARES) {
        whole += share.weight() * loads.stream().filter(load -> has(load, share)).count();
      }
      List<Step> steps = new ArrayList<>();
      for (Share share : SHARES) {
        for (Load load : loads) {
          if (has(load, share)) {
            Duration part = duration.multipliedBy(share.weight()).dividedBy(whole);
            steps.add(new Step(load.session(), share.row(), part));
          }
        }
      }
      return steps;
    }

    private static boolean has(Load load, Share share) {
      return load.rows().contains(share.row());
    }
  }
}
