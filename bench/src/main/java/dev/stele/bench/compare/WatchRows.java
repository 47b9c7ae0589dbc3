// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Latencies;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Meter;
import dev.stele.bench.load.Workload;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Measures many watchers of one prefix, with writes at a steady rate or as fast as possible. A
 * delay counts from when the write was due, which its value records. An event counts if its write
 * was due in the measured time, so a stall at the end is included. Used for one measurement.
 */
final class WatchRows {
  private static final String PREFIX = "watched/";
  private static final List<String> KEYS =
      IntStream.range(0, 1_000).mapToObj(i -> Driver.key(PREFIX, i)).toList();
  private static final int PUTS_PER_SECOND = 200;
  private static final int WRITERS = 64;
  private static final Duration DRAIN = Duration.ofSeconds(5);

  private final LoadRunner runner;
  private final Driver driver;
  private final byte[] value = Operations.value(0);
  private final AtomicLong started = new AtomicLong();
  private final LongAdder acknowledged = new LongAdder();
  private final LongAdder delivered = new LongAdder();
  private final Latencies delays = new Latencies();
  private volatile @Nullable Meter window;
  private long events;

  WatchRows(LoadRunner runner, Driver driver) {
    this.runner = runner;
    this.driver = driver;
  }

  Measured measure(Cluster cluster, Row row, Duration settle, Duration measured)
      throws IOException, InterruptedException {
    Workload writes =
        row == Row.WATCH_DELAY
            ? Workload.steady(PUTS_PER_SECOND, this::write)
            : Workload.of(Collections.<LoopOperation>nCopies(WRITERS, this::write));
    LoadRunner.Phase counting =
        meter -> {
          window = meter;
          long before = delivered.sum();
          runner.clock().sleep(measured.toNanos());
          events = delivered.sum() - before;
        };
    CpuWindow cpu = new CpuWindow(cluster);
    List<Driver.Cancellable> watches = new ArrayList<>();
    try {
      for (int i = 0; i < row.clients; i++) {
        watches.add(driver.watch(PREFIX, this::changed));
      }
      Meter meter = runner.run(writes, runner.lasting(settle), cpu.during(counting));
      long expected = acknowledged.sum() * row.clients;
      runner.await(() -> delivered.sum() >= expected, DRAIN);
      long missing = Math.max(0, expected - delivered.sum());
      String note =
          missing == 0
              ? Measured.errors(meter)
              : missing + " events had not arrived after " + DRAIN.toSeconds() + " s";
      return Measured.of(
          row,
          delays.spread(),
          events,
          meter.failures() + missing,
          meter.seconds(),
          cpu.used(),
          note);
    } finally {
      watches.forEach(Driver.Cancellable::close);
    }
  }

  private CompletableFuture<?> write(long dueNanos) {
    String key = KEYS.get((int) (started.getAndIncrement() % KEYS.size()));
    return driver
        .put(key, ByteBuffer.wrap(value.clone()).putLong(dueNanos).array())
        .thenRun(acknowledged::increment);
  }

  private void changed(byte[] stamped) {
    long dueNanos = ByteBuffer.wrap(stamped).getLong();
    Meter meter = window;
    if (meter != null && meter.wasDue(dueNanos)) {
      delays.record(runner.clock().getAsLong() - dueNanos);
    }
    delivered.increment();
  }
}
