// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.compare.FaultRows;
import dev.stele.bench.compare.Measured;
import dev.stele.bench.compare.Operations;
import dev.stele.bench.compare.Row;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.GrpcFeed;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Meter;
import dev.stele.bench.load.Spread;
import dev.stele.bench.load.SteleDriver;
import dev.stele.bench.load.WatchOptions;
import dev.stele.bench.load.WatchReport;
import dev.stele.bench.load.WatchRun;
import dev.stele.bench.load.Workload;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/** The loads on one cluster, through Stele's client. Used by one thread. */
final class GrowthLoad implements AutoCloseable {
  /** What {@link #measure} can measure. */
  static final List<Measure> LOADS = List.of(Measure.PUT, Measure.GET, Measure.LIST);

  private static final int CONNECTIONS = 4;
  private static final int CLIENTS = 64;
  private static final int LISTED = 100;
  private static final int EVENTS_PER_SECOND = 20_000;
  private static final int WRITES_MAX = 200;
  private static final int STREAMS_MAX = 100;
  private static final int WATCHED_KEYS = 1_000;
  private static final Duration SETTLE = Duration.ofSeconds(1);

  private final Cluster cluster;
  private final DevPlan layout;
  private final LoadRunner runner;
  private final Driver driver;
  private int facts;

  GrowthLoad(Cluster cluster, DevPlan layout, LoadRunner runner) throws IOException {
    this.cluster = cluster;
    this.layout = layout;
    this.runner = runner;
    this.driver = cluster.connect(Client.LIBRARY, CONNECTIONS, false);
  }

  int nodes() {
    return layout.nodes();
  }

  int facts() {
    return facts;
  }

  /** Writes facts until there are this many. */
  void fill(int count) throws IOException, InterruptedException {
    Operations.fill(runner, driver, Operations.PREFIX, facts, count);
    facts = count;
  }

  /** Measures puts, gets or lists of 64 clients. */
  Measured measure(Measure what, Duration duration) throws IOException, InterruptedException {
    Workload workload =
        what == Measure.LIST
            ? lists()
            : Operations.of(what == Measure.PUT ? Row.PUT_64 : Row.GET_64, driver);
    Meter meter = runner.run(workload, runner.lasting(SETTLE), runner.lasting(duration));
    if (meter.operations() == 0) {
      throw new IOException("no operation succeeded " + meter.errors());
    }
    return rate(
        meter.operations(),
        meter.seconds(),
        meter.latencies().spread(),
        meter.failures() == 0 ? "" : meter.errors().toString());
  }

  /** Keys have six digits, so the first four select {@link #LISTED} of them. */
  private Workload lists() {
    AtomicInteger next = new AtomicInteger();
    LoopOperation list =
        due ->
            driver.page(
                Operations.PREFIX
                    + String.format(
                        Locale.ROOT, "%04d", next.getAndIncrement() % (facts / LISTED)));
    return Workload.of(Collections.nCopies(CLIENTS, list));
  }

  /** Measures watches of one prefix, with writes for about {@link #EVENTS_PER_SECOND}. */
  Measured watch(int watchers, Duration duration) throws IOException, InterruptedException {
    int rate = Math.max(1, Math.min(WRITES_MAX, EVENTS_PER_SECOND / watchers));
    WatchOptions options =
        new WatchOptions(
            watchers,
            0,
            Math.min(STREAMS_MAX, watchers),
            false,
            rate,
            WATCHED_KEYS,
            SETTLE,
            duration,
            Operations.VALUE_BYTES,
            "config/watched/",
            0);
    try (GrpcFeed feed = new GrpcFeed(follower().client());
        Driver writer =
            new SteleDriver(List.of(cluster.endpoints(Client.LIBRARY).client().build()), "")) {
      WatchReport report = new WatchRun(options, feed, writer, runner).run(text -> {});
      String note =
          rate + " writes/s" + (report.holds() ? "" : ", EVENTS ARE MISSING " + report.errors());
      return rate(report.events(), report.seconds(), report.delay(), note);
    }
  }

  private static Measured rate(long count, double seconds, Spread latency, String note) {
    return new Measured(count / seconds, latency, count, 0, seconds, Measured.Cpu.NONE, note);
  }

  /** The disk space that a follower uses for each fact. */
  Measured disk() throws IOException {
    try (Stream<Path> files = Files.walk(follower().data())) {
      // Unlike Files.size, this gives 0 for a file that the node has just deleted.
      long bytes =
          files.filter(Files::isRegularFile).mapToLong(file -> file.toFile().length()).sum();
      return Measured.of((double) bytes / facts, "with the log");
    }
  }

  Measured restart() throws IOException {
    return FaultRows.restart(cluster);
  }

  private DevNode follower() throws IOException {
    return layout.all().get(cluster.follower());
  }

  @Override
  public void close() {
    driver.close();
  }
}
