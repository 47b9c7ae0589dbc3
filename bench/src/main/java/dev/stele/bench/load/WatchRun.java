// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.WatchGroup.CatchUpWatch;
import dev.stele.bench.load.WatchGroup.SeenEvents;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Many watches and one steady writer. At the end every watch must have delivered each write that
 * was acknowledged after its beginning, once and in order.
 */
public final class WatchRun {
  /** How long the watches may take to begin. */
  static final Duration BEGIN = Duration.ofMinutes(1);

  /** How long the last events may take after the last write. */
  static final Duration DRAIN = Duration.ofMinutes(5);

  private final WatchOptions options;
  private final WatchFeed feed;
  private final Driver driver;
  private final LoadRunner runner;
  private final Duration drain;
  private final WatchGroup live;
  private final WatchGroup stalled;
  private final CatchUpWatch past;
  private final AtomicLong started = new AtomicLong();
  private final AtomicLong acknowledged = new AtomicLong();
  private final AtomicLongArray acknowledgedByKey;
  private final AtomicLong lastRevision = new AtomicLong();

  /**
   * @param driver writes; the caller closes it, and {@code feed}
   */
  public WatchRun(WatchOptions options, WatchFeed feed, Driver driver, LoadRunner runner) {
    this(options, feed, driver, runner, DRAIN);
  }

  /**
   * @param drain how long the last events may take after the last write
   */
  WatchRun(WatchOptions options, WatchFeed feed, Driver driver, LoadRunner runner, Duration drain) {
    this.options = options;
    this.feed = feed;
    this.driver = driver;
    this.runner = runner;
    this.drain = drain;
    this.live = new WatchGroup(options.watchers(), runner.clock());
    this.stalled = new WatchGroup(options.stalled(), runner.clock());
    this.past = new CatchUpWatch(runner.clock());
    this.acknowledgedByKey = new AtomicLongArray(options.keys());
  }

  /**
   * Runs it to its end.
   *
   * @param progress is called about once a second
   * @throws IOException when watches do not begin, or writes never complete
   */
  public WatchReport run(Consumer<String> progress) throws InterruptedException, IOException {
    try (live;
        stalled;
        past) {
      live.open(feed, options);
      stalled.open(feed, options);
      long seconds = BEGIN.toSeconds();
      if (!live.awaitBegun(seconds) || !stalled.awaitBegun(seconds)) {
        throw new IOException("not all watches began within " + seconds + " s " + live.endings());
      }
      Meter writes =
          runner.run(
              Workload.steady(options.rate(), this::write).classifiedBy(driver),
              meter -> pass(options.warmup(), progress, "warming up"),
              meter -> measure(progress));
      Optional<Long> catchUp =
          options.stalled() > 0 ? Optional.of(catchUpMillis()) : Optional.empty();
      // After a timeout, the report shows what is missing.
      runner.await(() -> behind(live) + behind(stalled) == 0, drain);
      return report(writes, catchUp);
    }
  }

  /** The value contains the time at which the write was due, so a late writer hides no delay. */
  private CompletableFuture<?> write(long dueNanos) {
    int key = (int) (started.getAndIncrement() % options.keys());
    return driver
        .put(options.key(key), ByteBuffer.allocate(options.valueBytes()).putLong(dueNanos).array())
        .thenAccept(revision -> {
          acknowledgedByKey.incrementAndGet(key);
          acknowledged.incrementAndGet();
          lastRevision.accumulateAndGet(revision, Math::max);
        });
  }

  private void measure(Consumer<String> progress) throws InterruptedException {
    live.measure(true);
    if (options.fromRevision() > 0) {
      past.begin(feed, options, lastRevision.get());
    }
    stalled.stall();
    pass(options.duration(), progress, "measuring");
    live.measure(false);
  }

  private void pass(Duration time, Consumer<String> progress, String phase)
      throws InterruptedException {
    runner
        .clock()
        .pass(
            time,
            left ->
                progress.accept(
                    phase + ", " + ReportLines.progress(live.delays().count(), "events", left)));
  }

  /** Resumes the stalled watches, and measures how long they take to catch up. */
  private long catchUpMillis() throws InterruptedException {
    long beganNanos = runner.clock().getAsLong();
    stalled.resume();
    runner.await(() -> behind(stalled) == 0, drain);
    return TimeUnit.NANOSECONDS.toMillis(runner.clock().getAsLong() - beganNanos);
  }

  /** The number of watches that lack an acknowledged write to their keys. */
  private int behind(WatchGroup watches) {
    int behind = 0;
    for (int i = 0; i < watches.all().size(); i++) {
      long expected =
          options.ownKeys() ? acknowledgedByKey.get(i % options.keys()) : acknowledged.get();
      if (watches.all().get(i).events() < expected) {
        behind++;
      }
    }
    return behind;
  }

  private WatchReport report(Meter writes, Optional<Long> catchUp) {
    List<String> endings = new ArrayList<>(live.endings());
    endings.addAll(stalled.endings());
    endings.addAll(past.endings());
    long disordered =
        Stream.concat(live.all().stream(), stalled.all().stream())
            .filter(SeenEvents::outOfOrder)
            .count();
    return new WatchReport(
        options,
        writes.seconds(),
        live.delays().count(),
        live.delays().spread(),
        acknowledged.get(),
        writes.failures(),
        writes.errors(),
        writes.latencies().spread(),
        behind(live) + behind(stalled),
        (int) disordered,
        List.copyOf(endings),
        catchUp,
        past.seen());
  }
}
