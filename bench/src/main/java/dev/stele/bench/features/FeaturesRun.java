// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** Runs the jobs of all interfaces on one cluster. */
final class FeaturesRun implements AutoCloseable {
  /** A fast job is repeated for this long, and a job that misses a limit for longer. */
  private static final Duration REPEAT = Duration.ofMillis(150);

  private static final Duration CONFIRM = Duration.ofMillis(500);
  private static final int MAX_RUNS = 10;
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private final Stage stage;
  private final ManagedChannel channel;
  private final SpringJobs spring;
  private final List<Entry> entries = new ArrayList<>();

  /** A job, and the interface of its baseline. */
  record Entry(String name, Job job, Plain plain) {}

  FeaturesRun(Stage stage) {
    this.stage = stage;
    this.channel =
        NettyChannelBuilder.forTarget(stage.leader.etcd()).usePlaintext().directExecutor().build();
    this.spring = new SpringJobs(stage);
    var java = new JavaJobs(stage.store);
    var leases = new LeaseJobs(stage.store);
    var controllers = new ControllerJobs(stage.store);
    var json = new JsonJobs(URI.create("http://" + stage.leader.web()));
    var etcd = new EtcdJobs(channel);
    var cli = new CliJobs(stage);
    add(
        "Java",
        java,
        List.of(
            java.writes(),
            java.reads(),
            java.watches(),
            java.informers(),
            java.replicas(),
            java.configurations(),
            leases.locks(),
            leases.queues(),
            leases.members(),
            leases.claims(),
            controllers.controllers(),
            controllers.lives(),
            controllers.others()));
    add("JSON", java, List.of(plainCalls(json)));
    add("JSON", json, List.of(json.facts(), json.changes(), json.leases()));
    add("etcd", java, List.of(plainCalls(etcd)));
    add("etcd", etcd, List.of(etcd.keys(), etcd.changes(), etcd.leases()));
    add("Spring", java, List.of(spring.jobs()));
    add("CLI", java, List.of(cli.facts(), cli.copies(), cli.leases()));
  }

  private void add(String face, Plain plain, List<List<Job>> jobs) {
    jobs.stream()
        .flatMap(List::stream)
        .forEach(job -> entries.add(new Entry(face + ": " + job.name(), job, plain)));
  }

  /** A slow plain call would flatter its interface's jobs, so each is compared with Java's. */
  private List<Job> plainCalls(Plain plain) {
    return List.of(
        new Job("put", 10, t -> t.puts(t.n).time(1, i -> plain.put(t.prefix + i, i))),
        new Job(
            "batched puts", 500, t -> t.batches(t.n).time(() -> Trial.fill(plain, t.prefix, t.n))),
        new Job(
            "get",
            20,
            t -> {
              String key = stage.stored(plain, 1) + 0;
              t.gets(t.n, 1).time(1, _ -> plain.get(key));
            }),
        new Job(
            "list",
            1000,
            t -> {
              String prefix = stage.stored(plain, t.n);
              t.list(t.n).time(() -> Trial.expect(t.n, plain.list(prefix)));
            }));
  }

  List<Entry> entries() {
    return entries;
  }

  /** Lets the JVMs compile the plain calls, which would otherwise flatter the first jobs. */
  void warmUp() throws Exception {
    try (Trial trial = new Trial(stage, new JavaJobs(stage.store), 0)) {
      trial.puts(3_000, 16).puts(100).batches(5_000).gets(3_000, 16);
      for (int i = 0; i < 20; i++) {
        trial.list(2_000);
      }
    }
  }

  Result measure(Entry entry) throws Exception {
    // The large size comes first, so that compilation cannot make the small size look slow.
    Timing large = repeat(entry, entry.job().large(), REPEAT);
    var first = new Result(entry.name(), repeat(entry, entry.job().small(), REPEAT), large);
    if (first.passes()) {
      return first;
    }
    boolean largePasses = large.ratio() <= Result.MAX_RATIO && first.growth() <= Result.MAX_GROWTH;
    Timing again = largePasses ? large : large.fastest(repeat(entry, large.size(), CONFIRM));
    return new Result(
        entry.name(), first.small().fastest(repeat(entry, entry.job().small(), REPEAT)), again);
  }

  private Timing repeat(Entry entry, int size, Duration time) throws Exception {
    long end = System.nanoTime() + time.toNanos();
    Timing fastest = once(entry, size);
    for (int runs = 1; runs < MAX_RUNS && System.nanoTime() - end < 0; runs++) {
      fastest = fastest.fastest(once(entry, size));
    }
    return fastest;
  }

  private Timing once(Entry entry, int size) throws Exception {
    var run =
        new FutureTask<>(() -> {
          try (Trial trial = new Trial(stage, entry.plain(), size)) {
            entry.job().body().run(trial);
            return trial.timing();
          }
        });
    Thread.ofPlatform().daemon().name("bench-job").start(run);
    try {
      return run.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } finally {
      run.cancel(true);
    }
  }

  @Override
  public void close() {
    spring.close();
    channel.shutdownNow();
  }
}
