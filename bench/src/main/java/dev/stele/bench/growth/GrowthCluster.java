// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.compare.Folders;
import dev.stele.bench.compare.Operations;
import dev.stele.bench.compare.Ports;
import dev.stele.bench.compare.system.SteleCluster;
import dev.stele.bench.compare.system.Way;
import dev.stele.bench.growth.Finding.Figure;
import dev.stele.bench.load.ClosedLoop;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.GrpcFeed;
import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.LoadOperation;
import dev.stele.bench.load.LoadOptions;
import dev.stele.bench.load.LoadReport;
import dev.stele.bench.load.LoadRun;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.SteleDriver;
import dev.stele.bench.load.WatchFeed;
import dev.stele.bench.load.WatchOptions;
import dev.stele.bench.load.WatchReport;
import dev.stele.bench.load.WatchRun;
import dev.stele.client.ListOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/** A running cluster, and the load on it. Used by one thread. */
public interface GrowthCluster extends AutoCloseable {
  /** Starts clusters. */
  interface Clusters {
    /**
     * Starts a cluster on empty data, and waits until it serves.
     *
     * @throws IOException when it does not start; nothing is left running then
     */
    GrowthCluster start(int nodes) throws IOException, InterruptedException;
  }

  /** Writes the facts with these numbers. */
  void fill(int from, int to) throws IOException, InterruptedException;

  /** Runs the loads that are measured later. */
  void warmUp(Duration duration) throws IOException, InterruptedException;

  /**
   * Measures {@link Measure#PUT}, {@link Measure#GET} or {@link Measure#LIST}.
   *
   * @param facts number of facts in the cluster
   */
  Figure measure(Measure what, int facts, Duration duration)
      throws IOException, InterruptedException;

  /** Measures the delay and the rate of events. */
  Figure watch(int watchers, Duration duration) throws IOException, InterruptedException;

  /** The disk space that one node uses. */
  long diskBytes() throws IOException;

  /** Kills a follower, and measures how long its restart takes. */
  Figure restart() throws IOException, InterruptedException;

  /** Stops the cluster and deletes its data. */
  @Override
  void close() throws IOException;

  /** Clusters of Stele, started as for a comparison, but with larger heaps. */
  final class SteleClusters implements Clusters {
    private static final String HEAP = "STELE_SERVER_HEAP";
    private static final String HEAP_DEFAULT = "512m";
    private static final int CONNECTIONS = 4;
    private static final List<Measure> WARMING = List.of(Measure.PUT, Measure.GET, Measure.LIST);

    private final Path launcher;
    private final Map<String, String> environment;
    private final Path directory;
    private final Ports ports;
    private final ScheduledExecutorService timer;
    private int started;

    /**
     * Starts clusters when they are needed.
     *
     * @param launcher the script that starts servers
     * @param environment this process's variables; without {@code STELE_SERVER_HEAP} nodes have 512
     *     MB, because a million facts need more than the default
     * @param directory for their data while they run
     * @param ports where they listen
     * @param timer for the loads; the caller closes it
     */
    public SteleClusters(
        Path launcher,
        Map<String, String> environment,
        Path directory,
        Ports ports,
        ScheduledExecutorService timer) {
      this.launcher = launcher.toAbsolutePath();
      this.environment = new HashMap<>(environment);
      this.environment.putIfAbsent(HEAP, HEAP_DEFAULT);
      this.directory = directory.toAbsolutePath();
      this.ports = ports;
      this.timer = timer;
    }

    @Override
    public GrowthCluster start(int nodes) throws IOException, InterruptedException {
      Path data = directory.resolve("grow-" + started++);
      boolean serving = false;
      try {
        SteleCluster cluster =
            SteleCluster.start(Way.CLIENT, launcher, environment, data, ports.next(), nodes);
        serving = true;
        return new RunningCluster(cluster, data);
      } finally {
        if (!serving) {
          takeAway(data);
        }
      }
    }

    private void takeAway(Path data) throws IOException {
      if (Files.exists(data)) {
        Folders.delete(data);
      }
      Folders.deleteIfEmpty(directory);
    }

    private final class RunningCluster implements GrowthCluster {
      private final SteleCluster cluster;
      private final Path data;
      private final List<StoreClient> clients;
      private final GrowthLoad load;

      RunningCluster(SteleCluster cluster, Path data) {
        this.cluster = cluster;
        this.data = data;
        this.clients = SteleCluster.clients(cluster.endpoints(), CONNECTIONS);
        this.load = new GrowthLoad(clients, timer, System::nanoTime);
      }

      @Override
      public void fill(int from, int to) throws IOException, InterruptedException {
        load.fill(from, to);
      }

      @Override
      public void warmUp(Duration duration) throws IOException, InterruptedException {
        if (!duration.isZero()) {
          for (Measure what : WARMING) {
            Figure unused =
                load.measure(what, GrowthPlan.BASE_FACTS, duration.dividedBy(WARMING.size()));
          }
        }
      }

      @Override
      public Figure measure(Measure what, int facts, Duration duration)
          throws IOException, InterruptedException {
        return load.measure(what, facts, duration);
      }

      @Override
      public Figure watch(int watchers, Duration duration)
          throws IOException, InterruptedException {
        try (GrpcFeed feed = new GrpcFeed(cluster.endpoints().addresses().get(follower()))) {
          return load.watch(feed, watchers, duration);
        }
      }

      /** A follower; the only node if there is just one. */
      private int follower() throws IOException {
        return (cluster.leader() + 1) % cluster.pids().size();
      }

      @Override
      public long diskBytes() throws IOException {
        long sum = 0;
        try (Stream<Path> files = Files.walk(cluster.dataFolder(follower()))) {
          for (Path file : (Iterable<Path>) files.filter(Files::isRegularFile)::iterator) {
            sum += size(file);
          }
        }
        return sum;
      }

      /** The node may delete files meanwhile. */
      private static long size(Path file) throws IOException {
        try {
          return Files.size(file);
        } catch (NoSuchFileException gone) {
          return 0;
        }
      }

      @Override
      public Figure restart() throws IOException, InterruptedException {
        int follower = follower();
        cluster.kill(follower);
        long from = System.nanoTime();
        cluster.startAgain(follower);
        return new Figure(
            (System.nanoTime() - from) / 1e6,
            0,
            0,
            "until it has everything that was acknowledged");
      }

      @Override
      public void close() throws IOException {
        clients.forEach(StoreClient::close);
        cluster.close();
        takeAway(data);
      }
    }
  }

  /** The loads, through Stele's client. Used by one thread. */
  final class GrowthLoad {
    /** What all keys begin with, of kind {@code config}. */
    public static final String PREFIX = "config/grow/";

    private static final String WATCHED = "config/grow-watched/";
    private static final int CLIENTS = 64;
    private static final int VALUE_BYTES = 256;
    private static final int LISTED = 100;
    private static final int EVENTS_PER_SECOND = 20_000;
    private static final int WRITES_MAX = 200;
    private static final int STREAMS_MAX = 100;
    private static final int WATCHED_KEYS = 1_000;
    private static final Duration SETTLE = Duration.ofSeconds(1);

    private final List<StoreClient> clients;
    private final List<Driver> drivers;
    private final ScheduledExecutorService timer;
    private final LoadClock clock;

    /**
     * A load.
     *
     * @param clients share it; the caller closes them, and {@code timer}
     * @param clock a monotonic clock
     */
    public GrowthLoad(List<StoreClient> clients, ScheduledExecutorService timer, LoadClock clock) {
      this.clients = List.copyOf(clients);
      this.drivers =
          clients.stream().map(client -> (Driver) new SteleDriver(List.of(client), "")).toList();
      this.timer = timer;
      this.clock = clock;
    }

    /** Writes the facts with these numbers. */
    public void fill(int from, int to) throws IOException, InterruptedException {
      Operations.fill(drivers.get(0), PREFIX, from, to, timer, clock);
    }

    /** Measures puts, gets or lists of 64 clients. */
    public Figure measure(Measure what, int facts, Duration duration)
        throws IOException, InterruptedException {
      return switch (what) {
        case PUT -> load(LoadOperation.PUT, duration);
        case GET -> load(LoadOperation.GET, duration);
        case LIST -> lists(facts, duration);
        default -> throw new IllegalArgumentException(what + " is no load");
      };
    }

    private Figure load(LoadOperation operation, Duration duration)
        throws IOException, InterruptedException {
      LoadOptions options =
          new LoadOptions(
              operation,
              CLIENTS,
              SETTLE,
              duration,
              VALUE_BYTES,
              GrowthPlan.BASE_FACTS,
              PREFIX,
              false,
              0);
      LoadReport report =
          new LoadRun(options, drivers, timer, clock, clock.getAsLong()).run(p -> {});
      if (report.operations() == 0) {
        throw new IOException("no operation succeeded " + report.errors());
      }
      return new Figure(
          report.opsPerSecond(),
          report.latency().p50Micros() / 1e3,
          report.latency().p99Micros() / 1e3,
          report.errors().isEmpty() ? "" : report.errors().toString());
    }

    private Figure lists(int facts, Duration duration) throws IOException, InterruptedException {
      List<LoopOperation> operations = new ArrayList<>();
      for (int number = 0; number < CLIENTS; number++) {
        StoreClient client = clients.get(number % clients.size());
        int[] next = {number};
        operations.add(
            () -> {
              int group = next[0] % (facts / LISTED);
              next[0] += CLIENTS;
              return list(client, PREFIX + String.format(Locale.ROOT, "%04d", group));
            });
      }
      ClosedLoop loop = new ClosedLoop(operations, timer, clock, () -> false);
      try {
        loop.start();
        TimeUnit.NANOSECONDS.sleep(SETTLE.toNanos());
        long from = clock.getAsLong();
        loop.meter().start(from);
        TimeUnit.NANOSECONDS.sleep(duration.toNanos());
        long to = clock.getAsLong();
        loop.meter().stop(to);
        loop.end();
        if (loop.meter().operations() == 0) {
          throw loop.nothing();
        }
        Histogram micros = loop.meter().latencyMicros();
        return new Figure(
            loop.meter().operations() / ((to - from) / 1e9),
            micros.getValueAtPercentile(50) / 1e3,
            micros.getValueAtPercentile(99) / 1e3,
            LISTED + " facts each");
      } finally {
        loop.abandon();
      }
    }

    private static CompletableFuture<?> list(StoreClient client, String prefix) {
      return client.facts().raw().list(Selector.prefix(prefix), ListOptions.defaults());
    }

    /**
     * Measures watches of one prefix. Writes at a rate that gives about {@link #EVENTS_PER_SECOND}.
     */
    public Figure watch(WatchFeed feed, int watchers, Duration duration)
        throws IOException, InterruptedException {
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
              VALUE_BYTES,
              WATCHED,
              0);
      WatchReport report;
      try {
        report = new WatchRun(options, feed, drivers.get(0), timer, clock).run(text -> {});
      } catch (TimeoutException late) {
        throw new IOException(late.getMessage(), late);
      }
      return new Figure(
          report.eventsPerSecond(),
          report.delay().p50Micros() / 1e3,
          report.delay().p99Micros() / 1e3,
          String.format(
              Locale.ROOT,
              "%d writes/s%s",
              rate,
              report.holds() ? "" : ", EVENTS ARE MISSING " + report.errors()));
    }
  }
}
