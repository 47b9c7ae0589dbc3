// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.Meter.ErrorCounts;
import dev.stele.bench.load.WatchFeed.Selection;
import dev.stele.bench.load.WatchGroup.CatchUpWatch;
import dev.stele.bench.load.WatchGroup.SeenEvents;
import dev.stele.bench.load.WatchRun.WatchOptions;
import dev.stele.bench.load.WatchRun.WatchReport.Spread;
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
   * @param timer times the writes, and nothing else
   * @param clock what times and waits go by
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
   * The settings of a watch run.
   *
   * @param watchers watches that are measured, up to {@link #WATCHERS_MAX}
   * @param stalled additional watches, which read nothing in the measured time
   * @param streams connections that carry the watches, a stream each; as many again carry the
   *     stalled
   * @param ownKeys whether each watch sees one key of its own, or all see all keys
   * @param rate writes a second, whether or not earlier ones were acknowledged
   * @param keys keys that are written in turn; the first {@code watchers} of them are watched when
   *     each watch has its own
   * @param warmup time before anything is measured
   * @param duration measured time
   * @param valueBytes bytes of each value, from {@link #VALUE_BYTES_MIN}
   * @param prefix what the keys begin with
   * @param fromRevision the first revision of an additional watch, which is opened when the
   *     measured time begins; 0: no such watch
   */
  public record WatchOptions(
      int watchers,
      int stalled,
      int streams,
      boolean ownKeys,
      int rate,
      int keys,
      Duration warmup,
      Duration duration,
      int valueBytes,
      String prefix,
      long fromRevision) {
    /** The greatest number of watches of each sort. */
    public static final int WATCHERS_MAX = 100_000;

    /** The greatest number of connections of each sort. */
    public static final int STREAMS_MAX = 1_000;

    /** The greatest number of writes a second. */
    public static final int RATE_MAX = 100_000;

    /** The least bytes of a value: it contains the time at which the write was due. */
    public static final int VALUE_BYTES_MIN = Long.BYTES;

    /** The most bytes of a value. */
    public static final int VALUE_BYTES_MAX = 16_000;

    private static final int KEYS_MAX = 100_000;

    /** Checks the ranges; the message of the exception is for people. */
    public WatchOptions {
      within("watchers", watchers, 1, WATCHERS_MAX);
      within("stalled", stalled, 0, WATCHERS_MAX);
      within("connections", streams, 1, STREAMS_MAX);
      within("rate", rate, 1, RATE_MAX);
      within("keys", keys, ownKeys ? watchers : 1, KEYS_MAX);
      within("value bytes", valueBytes, VALUE_BYTES_MIN, VALUE_BYTES_MAX);
      if (duration.isZero() || duration.isNegative() || warmup.isNegative()) {
        throw new IllegalArgumentException("the duration must be positive");
      }
      if (fromRevision < 0) {
        throw new IllegalArgumentException("from must not be negative, but is " + fromRevision);
      }
    }

    String key(int index) {
      return prefix + String.format(Locale.ROOT, "%06d", index);
    }

    /** The keys of the watch {@code number}. */
    Selection selection(int number) {
      return ownKeys ? Selection.key(key(number % keys)) : Selection.prefix(prefix);
    }

    private static void within(String what, int value, int min, int max) {
      if (value < min || value > max) {
        throw new IllegalArgumentException(
            what + " must be between " + min + " and " + max + ", but is " + value);
      }
    }
  }

  /**
   * The result of a watch run.
   *
   * @param seconds measured time
   * @param events in the measured time
   * @param delay from when a write was due until its event arrived
   * @param writes all acknowledged writes
   * @param failedWrites all other writes
   * @param errors their reasons, with the number of each
   * @param write from when a write was due to its acknowledgement
   * @param incomplete watches that at the end had fewer events than writes were acknowledged
   * @param outOfOrder watches with a revision that was not higher than the one before
   * @param endings why watches ended
   * @param catchUpMillis how long the stalled watches took to catch up; empty without any
   * @param past the watch that began in the past
   */
  public record WatchReport(
      WatchOptions options,
      double seconds,
      long events,
      Spread delay,
      long writes,
      long failedWrites,
      Map<String, Long> errors,
      Spread write,
      int incomplete,
      int outOfOrder,
      List<String> endings,
      Optional<Long> catchUpMillis,
      Optional<Past> past) {

    /** Whether every watch delivered each acknowledged write once, in order. */
    public boolean holds() {
      return incomplete == 0 && outOfOrder == 0 && endings.isEmpty();
    }

    public double eventsPerSecond() {
      return events / seconds;
    }

    /** Percentiles of durations in microseconds; all 0 if there were none. */
    public record Spread(long p50Micros, long p99Micros, long maxMicros) {}

    /**
     * A watch that began in the past.
     *
     * @param events until it had caught up
     * @param seconds until then
     */
    public record Past(long events, double seconds) {}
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

    /** Writes under way. */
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
