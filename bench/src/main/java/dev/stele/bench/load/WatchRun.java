// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.Meter.ErrorCounts;
import dev.stele.bench.load.WatchGroup.CatchUpWatch;
import dev.stele.bench.load.WatchGroup.SeenEvents;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/**
 * Many watches and one steady writer. At the end every watch must have delivered each write that
 * was acknowledged after its beginning, once and in order.
 */
public final class WatchRun {
  /** How long the watches may take to begin. */
  static final Duration BEGIN = Duration.ofMinutes(1);

  /** How long the last events may take after the last write. */
  static final Duration DRAIN = Duration.ofMinutes(5);

  private static final long LOOK_MILLIS = 20;
  private static final long TICK_MILLIS = 1_000;

  private final WatchOptions options;
  private final WatchFeed feed;
  private final ScheduledExecutorService timer;
  private final LoadClock clock;
  private final Duration drain;
  private final SteadyWriter writer;
  private final WatchGroup live;
  private final WatchGroup stalled;
  private final CatchUpWatch past;

  /**
   * A run that {@link #run} starts.
   *
   * @param driver writes; the caller closes it, and {@code feed}
   * @param timer used only to schedule the writes
   * @param clock for measuring and waiting
   */
  public WatchRun(
      WatchOptions options,
      WatchFeed feed,
      Driver driver,
      ScheduledExecutorService timer,
      LoadClock clock) {
    this(options, feed, driver, timer, clock, DRAIN);
  }

  /**
   * The same.
   *
   * @param drain how long the last events may take after the last write
   */
  WatchRun(
      WatchOptions options,
      WatchFeed feed,
      Driver driver,
      ScheduledExecutorService timer,
      LoadClock clock,
      Duration drain) {
    this.options = options;
    this.drain = drain;
    this.feed = feed;
    this.timer = timer;
    this.clock = clock;
    this.writer = new SteadyWriter(options, driver, clock);
    this.live = new WatchGroup(options.watchers(), clock);
    this.stalled = new WatchGroup(options.stalled(), clock);
    this.past = new CatchUpWatch(clock);
  }

  /**
   * Runs it to its end.
   *
   * @param progress is called about once a second
   * @throws TimeoutException when watches don't begin
   */
  public WatchReport run(Consumer<String> progress) throws InterruptedException, TimeoutException {
    try (live;
        stalled;
        past) {
      live.open(feed, options);
      stalled.open(feed, options);
      long seconds = BEGIN.toSeconds();
      if (!live.awaitBegun(seconds) || !stalled.awaitBegun(seconds)) {
        throw new TimeoutException(
            "not all watches began within " + seconds + " s " + live.endings());
      }
      return measure(progress);
    }
  }

  private WatchReport measure(Consumer<String> progress) throws InterruptedException {
    ScheduledFuture<?> writing = writer.start(timer);
    pass(options.warmup(), progress, "warming up");
    long beganNanos = clock.getAsLong();
    live.measure(true);
    writer.measure(true);
    if (options.fromRevision() > 0) {
      past.begin(feed, options, writer.lastRevision());
    }
    stalled.stall();
    pass(options.duration(), progress, "measuring");
    live.measure(false);
    writer.measure(false);
    double seconds = (clock.getAsLong() - beganNanos) / 1e9;
    writing.cancel(false);
    settle(() -> writer.underWay() == 0);
    Optional<Long> catchUp =
        options.stalled() > 0 ? Optional.of(catchUpMillis()) : Optional.empty();
    settle(() -> behind(live) + behind(stalled) == 0);
    return report(seconds, catchUp);
  }

  /** Resumes the stalled watches, and measures how long they take to catch up. */
  private long catchUpMillis() throws InterruptedException {
    long beganNanos = clock.getAsLong();
    stalled.goOn();
    settle(() -> behind(stalled) == 0);
    return TimeUnit.NANOSECONDS.toMillis(clock.getAsLong() - beganNanos);
  }

  private int behind(WatchGroup watches) {
    int behind = 0;
    for (int i = 0; i < watches.all().size(); i++) {
      if (watches.all().get(i).events() < writer.acknowledgedFor(i)) {
        behind++;
      }
    }
    return behind;
  }

  private WatchReport report(double seconds, Optional<Long> catchUp) {
    List<String> endings = new ArrayList<>(live.endings());
    endings.addAll(stalled.endings());
    endings.addAll(past.endings());
    long disordered =
        live.all().stream().filter(SeenEvents::outOfOrder).count()
            + stalled.all().stream().filter(SeenEvents::outOfOrder).count();
    return new WatchReport(
        options,
        seconds,
        live.measured(),
        spread(live.delayMicros()),
        writer.acknowledged(),
        writer.failed(),
        writer.errors(),
        spread(writer.latencyMicros()),
        behind(live) + behind(stalled),
        (int) disordered,
        List.copyOf(endings),
        catchUp,
        past.seen());
  }

  private static Spread spread(Histogram micros) {
    return new Spread(
        micros.getValueAtPercentile(50), micros.getValueAtPercentile(99), micros.getMaxValue());
  }

  private void pass(Duration time, Consumer<String> progress, String what)
      throws InterruptedException {
    long endNanos = clock.getAsLong() + time.toNanos();
    for (long left = time.toNanos(); left > 0; left = endNanos - clock.getAsLong()) {
      progress.accept(
          String.format(
              Locale.ROOT,
              "%s, %,d events, %,d s left",
              what,
              live.measured(),
              TimeUnit.NANOSECONDS.toSeconds(left)));
      clock.sleep(Math.min(TimeUnit.MILLISECONDS.toNanos(TICK_MILLIS), left));
    }
  }

  /**
   * Waits for {@code settled}, but not longer than {@link #drain}: the report shows what is
   * missing.
   */
  private void settle(Settled settled) throws InterruptedException {
    long endNanos = clock.getAsLong() + drain.toNanos();
    while (!settled.now() && clock.getAsLong() - endNanos < 0) {
      clock.sleep(TimeUnit.MILLISECONDS.toNanos(LOOK_MILLIS));
    }
  }

  private interface Settled {
    boolean now();
  }

  /**
   * Writes at a steady rate, whether or not earlier writes were acknowledged. Each value contains
   * the time at which its write was due, so that a late writer hides no delay (coordinated
   * omission).
   */
  static final class SteadyWriter {
    private static final long LATENCY_MAX_MICROS = TimeUnit.HOURS.toMicros(1);
    private static final int DIGITS = 3;

    private final WatchOptions options;
    private final Driver driver;
    private final LongSupplier nanoTime;
    private final AtomicLongArray acknowledgedByKey;
    private final AtomicLong acknowledged = new AtomicLong();
    private final ErrorCounts failed = new ErrorCounts();
    private final AtomicLong under = new AtomicLong();
    private final AtomicLong lastRevision = new AtomicLong();
    private final Histogram latencyMicros = new ConcurrentHistogram(1, LATENCY_MAX_MICROS, DIGITS);
    private volatile boolean measuring;

    SteadyWriter(WatchOptions options, Driver driver, LongSupplier nanoTime) {
      this.options = options;
      this.driver = driver;
      this.nanoTime = nanoTime;
      this.acknowledgedByKey = new AtomicLongArray(options.keys());
    }

    /** Writes until the result is cancelled. */
    ScheduledFuture<?> start(ScheduledExecutorService timer) {
      return new OpenLoop(options.rate(), nanoTime, this::write).start(timer);
    }

    void measure(boolean on) {
      measuring = on;
    }

    private void write(long number, long dueNanos) {
      int key = (int) (number % options.keys());
      byte[] value = new byte[options.valueBytes()];
      ByteBuffer.wrap(value).putLong(dueNanos);
      under.incrementAndGet();
      var unused =
          driver
              .put(options.key(key), value)
              .whenComplete(
                  (revision, failure) -> {
                    if (failure == null) {
                      acknowledged(key, revision, dueNanos);
                    } else {
                      failed.add(driver.classify(failure).reason());
                    }
                    under.decrementAndGet();
                  });
    }

    private void acknowledged(int key, long revision, long dueNanos) {
      acknowledgedByKey.incrementAndGet(key);
      acknowledged.incrementAndGet();
      lastRevision.accumulateAndGet(revision, Math::max);
      if (measuring) {
        long micros = TimeUnit.NANOSECONDS.toMicros(nanoTime.getAsLong() - dueNanos);
        latencyMicros.recordValue(Math.max(1, Math.min(LATENCY_MAX_MICROS, micros)));
      }
    }

    /** Writes in flight. */
    long underWay() {
      return under.get();
    }

    long acknowledged() {
      return acknowledged.get();
    }

    /** Acknowledged writes to the keys of the watch {@code number}. */
    long acknowledgedFor(int number) {
      return options.ownKeys()
          ? acknowledgedByKey.get(number % options.keys())
          : acknowledged.get();
    }

    /** The highest acknowledged revision. */
    long lastRevision() {
      return lastRevision.get();
    }

    /** Writes that failed, including those of unknown outcome. */
    long failed() {
      return failed.total();
    }

    /** The reasons, with the number of each. */
    Map<String, Long> errors() {
      return failed.counts();
    }

    /** The time from when a write was due until its acknowledgement. */
    Histogram latencyMicros() {
      return latencyMicros.copy();
    }
  }
}
