// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.WriteVerifier.KeyWrites;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Runs and measures clients that write or read. Each has one operation in flight, and starts the
 * next when it completes, so a slow store gets fewer requests. With a rate, the clients share a
 * schedule instead. An operation starts when it is due, or as soon after that as a client is free,
 * and its latency counts from when it was due. Every operation that was due in the measured time
 * counts: those that have not started by its end start then.
 */
public final class LoadRun {
  private final LoadOptions options;
  private final List<Driver> connections;
  private final LoadRunner runner;
  private final long run;
  private final List<KeyWrites> writes;

  /**
   * @param connections shared by the clients; the caller closes them
   * @param run identifies the run in its values, to distinguish them from those of earlier runs
   */
  public LoadRun(LoadOptions options, List<Driver> connections, LoadRunner runner, long run) {
    this.options = options;
    this.connections = List.copyOf(connections);
    this.runner = runner;
    this.run = run;
    this.writes = Stream.generate(KeyWrites::new).limit(options.keys()).toList();
  }

  /**
   * Runs the warm-up and the measurement. Writes the keys before reads, and verifies the writes at
   * the end if requested.
   *
   * @param progress is called about once a second, on the caller's thread
   * @throws IOException when operations in flight at the end never completed
   */
  public LoadReport run(Consumer<Progress> progress) throws InterruptedException, IOException {
    WriteVerifier verifier = verifier();
    if (options.operation() != LoadOperation.PUT) {
      verifier.writeAll(run);
    }
    Meter meter =
        runner.run(
            workload(),
            phase(options.warmup(), progress, true),
            phase(options.duration(), progress, false));
    LoadReport.Verification verification = options.verify() ? verifier.verify(run, writes) : null;
    return report(meter, verification);
  }

  private Workload workload() {
    List<LoadClient> clients = new ArrayList<>(options.clients());
    for (int number = 0; number < options.clients(); number++) {
      Driver connection = connections.get(number % connections.size());
      clients.add(new LoadClient(options, run, writes, connection, number));
    }
    return Workload.of(clients).at(options.rate()).classifiedBy(connections.get(0));
  }

  /**
   * Deletes what the run wrote, and nothing else that is there.
   *
   * @return how many keys could not be checked, because the store did not answer
   */
  public long cleanUp() throws InterruptedException, IOException {
    return verifier().deleteWritten(run);
  }

  private WriteVerifier verifier() {
    return new WriteVerifier(options, connections, runner);
  }

  private LoadRunner.Phase phase(Duration duration, Consumer<Progress> progress, boolean warmup) {
    AtomicLong before = new AtomicLong();
    return meter ->
        runner
            .clock()
            .pass(
                duration,
                left -> {
                  long now = meter.operations();
                  progress.accept(
                      new Progress(warmup, left, now - before.getAndSet(now), meter.failures()));
                });
  }

  private LoadReport report(Meter meter, LoadReport.@Nullable Verification verification) {
    Histogram latency = meter.latencies().micros();
    boolean any = latency.getTotalCount() > 0;
    return new LoadReport(
        options,
        connections.size(),
        meter.seconds(),
        meter.operations(),
        meter.answeredInTime() / meter.seconds(),
        new LoadReport.Latency(
            latency.getValueAtPercentile(50),
            latency.getValueAtPercentile(90),
            latency.getValueAtPercentile(99),
            latency.getValueAtPercentile(99.9),
            any ? latency.getMaxValue() : 0,
            any ? latency.getMean() : 0),
        meter.errors(),
        meter.unknown(),
        TimeUnit.NANOSECONDS.toMillis(meter.longestGapNanos()),
        verification);
  }

  /** One client of a load run, which takes its own keys in turn. */
  static final class LoadClient implements LoopOperation {
    private final LoadOptions options;
    private final long run;
    private final List<KeyWrites> writes;
    private final Driver driver;
    private final int number;
    private int key;

    LoadClient(LoadOptions options, long run, List<KeyWrites> writes, Driver driver, int number) {
      this.options = options;
      this.run = run;
      this.writes = writes;
      this.driver = driver;
      this.number = number;
      this.key = number;
    }

    @Override
    public CompletableFuture<?> start(long dueNanos) {
      int index = key;
      key += options.clients();
      if (key >= options.keys()) {
        key = number;
      }
      return switch (options.operation()) {
        case PUT -> put(index);
        case GET -> driver.get(options.key(index), true);
        case LOCAL_GET -> driver.get(options.key(index), false);
      };
    }

    private CompletableFuture<Long> put(int index) {
      KeyWrites ofKey = writes.get(index);
      int written = ofKey.next();
      byte[] value = ValueHeader.value(run, written, options.valueBytes());
      return driver
          .put(options.key(index), value)
          .whenComplete((revision, failure) -> {
            if (failure == null) {
              ofKey.acknowledge(revision);
            } else if (driver.classify(failure).mayHaveHappened()) {
              ofKey.leaveUnknown(written);
            } else {
              ofKey.refuse(written);
            }
          });
    }
  }
}
