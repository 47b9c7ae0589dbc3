// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Runner.Bench.Session;
import dev.stele.bench.load.ClosedLoop;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.NothingYetException;
import dev.stele.bench.load.OpenLoop;
import dev.stele.bench.load.Spread;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** Measures how fast watches deliver changes. */
final class WatchRows {
  private static final int PUTS_PER_SECOND = 200;
  private static final int WRITERS = 64;
  private static final long DRAIN_MILLIS = 5_000;

  private final ScheduledExecutorService timer;
  private final LoadClock clock;

  WatchRows(ScheduledExecutorService timer, LoadClock clock) {
    this.timer = timer;
    this.clock = clock;
  }

  /** Measures the delay at a steady rate of writes. */
  Measured delay(Session session, Row row, Duration settle, Duration measured)
      throws IOException, InterruptedException {
    try (Watchers watchers = new Watchers(clock)) {
      watchers.open(session.driver(), Operations.WATCHED, row.clients());
      LongAdder acknowledged = new LongAdder();
      LongAdder failed = new LongAdder();
      OpenLoop writes =
          new OpenLoop(
              PUTS_PER_SECOND,
              clock,
              (number, dueNanos) -> {
                byte[] value = Operations.stamped(Operations.value((int) number), dueNanos);
                var unused =
                    session
                        .driver()
                        .put(Operations.watchedKey(number), value)
                        .whenComplete(
                            (done, failure) ->
                                (failure == null ? acknowledged : failed).increment());
              });
      ScheduledFuture<?> writing = writes.start(timer);
      CpuWindow cpu;
      long before;
      try {
        clock.sleep(settle.toNanos());
        cpu = new CpuWindow(session.cluster());
        before = watchers.delivered();
        watchers.measure(measured.toNanos());
        clock.sleep(measured.toNanos());
      } finally {
        writing.cancel(false);
      }
      cpu.end();
      long events = watchers.delivered() - before;
      long missing = watchers.awaitDelivered(acknowledged.sum() * row.clients(), DRAIN_MILLIS);
      return result(
          watchers,
          watchers.delay().p99Micros() / 1e3,
          events,
          failed.sum() + missing,
          measured,
          cpu,
          missing);
    }
  }

  /** Measures events per second while clients write as fast as possible. */
  Measured saturated(Session session, Row row, Duration settle, Duration measured)
      throws IOException, InterruptedException {
    try (Watchers watchers = new Watchers(clock)) {
      watchers.open(session.driver(), Operations.WATCHED, row.clients());
      ClosedLoop loop =
          new ClosedLoop(
              Operations.watched(session.driver(), WRITERS, clock), timer, clock, () -> false);
      try {
        loop.start();
        clock.sleep(settle.toNanos());
        CpuWindow cpu = new CpuWindow(session.cluster());
        long from = clock.getAsLong();
        loop.meter().start(from);
        long before = watchers.delivered();
        watchers.measure(measured.toNanos());
        clock.sleep(measured.toNanos());
        long events = watchers.delivered() - before;
        long to = clock.getAsLong();
        loop.meter().stop(to);
        cpu.end();
        loop.end();
        // Writes before and after the measured time are not counted exactly: this waits for at
        // least those in it.
        long missing =
            watchers.awaitDelivered(
                before + loop.meter().operations() * row.clients(), DRAIN_MILLIS);
        return result(
            watchers,
            events / ((to - from) / 1e9),
            events,
            loop.failures(),
            measured,
            cpu,
            missing);
      } finally {
        loop.abandon();
      }
    }
  }

  private static Measured result(
      Watchers watchers,
      double value,
      long events,
      long errors,
      Duration measured,
      CpuWindow cpu,
      long missing)
      throws IOException {
    if (events == 0) {
      throw errors + missing == 0
          ? new NothingYetException("no event arrived")
          : new IOException("no event arrived");
    }
    double seconds = measured.toNanos() / 1e9;
    return new Measured(
        value,
        events / seconds,
        watchers.delay(),
        events,
        errors,
        seconds,
        cpu.serverSeconds(),
        cpu.loadSeconds(),
        missing == 0
            ? ""
            : String.format(
                Locale.ROOT, "%,d events had not arrived after %,d ms", missing, DRAIN_MILLIS));
  }

  /**
   * Many watchers of one prefix. A delay is measured from when the write was due, which its value
   * records. A write counts if it was due in the measured time, so a stall at the end is included.
   */
  static final class Watchers implements AutoCloseable {
    private static final long DELAY_MAX_MICROS = TimeUnit.HOURS.toMicros(1);
    private static final long LOOK_MILLIS = 10;

    private final List<AutoCloseable> watches = new ArrayList<>();
    private final Histogram delayMicros = new ConcurrentHistogram(1, DELAY_MAX_MICROS, 3);
    private final LongAdder delivered = new LongAdder();
    private final LoadClock clock;
    private volatile long fromNanos;
    private volatile long toNanos;

    Watchers(LoadClock clock) {
      this.clock = clock;
      this.fromNanos = clock.getAsLong();
      this.toNanos = fromNanos;
    }

    void open(Driver driver, String prefix, int count) {
      for (int i = 0; i < count; i++) {
        watches.add(driver.watch(prefix, this::changed));
      }
    }

    /** Starts the measured time. Writes that are due in it count. */
    void measure(long nanos) {
      long from = clock.getAsLong();
      toNanos = from + nanos;
      fromNanos = from;
    }

    private void changed(byte[] value) {
      long now = clock.getAsLong();
      delivered.increment();
      long due = ByteBuffer.wrap(value).getLong();
      if (due - fromNanos >= 0 && toNanos - due > 0) {
        long micros = TimeUnit.NANOSECONDS.toMicros(now - due);
        delayMicros.recordValue(Math.max(1, Math.min(DELAY_MAX_MICROS, micros)));
      }
    }

    /** The number of events so far. */
    long delivered() {
      return delivered.sum();
    }

    /** Waits for this many events; returns how many are still missing at the timeout. */
    long awaitDelivered(long events, long boundMillis) throws InterruptedException {
      long end = clock.getAsLong() + TimeUnit.MILLISECONDS.toNanos(boundMillis);
      while (delivered() < events && end - clock.getAsLong() > 0) {
        clock.sleep(TimeUnit.MILLISECONDS.toNanos(LOOK_MILLIS));
      }
      return Math.max(0, events - delivered());
    }

    Spread delay() {
      return new Spread(
          delayMicros.getValueAtPercentile(50),
          delayMicros.getValueAtPercentile(99),
          delayMicros.getMaxValue());
    }

    /**
     * Ends the watches.
     *
     * @throws IOException when a watch can't be ended
     */
    @Override
    public void close() throws IOException {
      IOException trouble = null;
      for (AutoCloseable watch : watches) {
        try {
          watch.close();
        } catch (Exception failure) {
          trouble = new IOException("cannot close a watch: " + failure.getMessage(), failure);
        }
      }
      if (trouble != null) {
        throw trouble;
      }
    }
  }
}
