// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.WatchReport.Past;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Watches of one kind, distributed over their own streams. Thread-safe. */
final class WatchGroup implements FeedSink, AutoCloseable {

  private final List<SeenEvents> watches;
  private final List<FeedStream> streams = new ArrayList<>();
  private final CountDownLatch begun;
  private final LongSupplier nanoTime;
  private final Latencies delays = new Latencies();
  private final ConcurrentLinkedQueue<String> endings = new ConcurrentLinkedQueue<>();
  private volatile boolean measuring;

  WatchGroup(int count, LongSupplier nanoTime) {
    watches = Stream.generate(SeenEvents::new).limit(count).toList();
    begun = new CountDownLatch(count);
    this.nanoTime = nanoTime;
  }

  /** Opens the streams, and the watches on them. */
  void open(WatchFeed feed, WatchOptions options) {
    int count = Math.min(options.streams(), watches.size());
    for (int i = 0; i < count; i++) {
      streams.add(feed.open(this));
    }
    for (int id = 0; id < watches.size(); id++) {
      streams.get(id % count).watch(id, options.selection(id), 0);
    }
  }

  /** Whether all watches began in time. */
  boolean awaitBegun(long timeoutSeconds) throws InterruptedException {
    return begun.await(timeoutSeconds, TimeUnit.SECONDS);
  }

  void measure(boolean on) {
    measuring = on;
  }

  void stall() {
    streams.forEach(FeedStream::stall);
  }

  void resume() {
    streams.forEach(FeedStream::resume);
  }

  @Override
  public void created(int id) {
    begun.countDown();
  }

  @Override
  public void written(int id, long revision, ByteBuffer value) {
    watches.get(id).saw(revision);
    if (measuring) {
      delays.record(nanoTime.getAsLong() - value.getLong(value.position()));
    }
  }

  @Override
  public void ended(int id, String why) {
    endings.add(why);
  }

  List<SeenEvents> all() {
    return watches;
  }

  /** The time from when a write was due until its event arrived, in the measured time. */
  Latencies delays() {
    return delays;
  }

  /** Why watches ended; empty in a good run. */
  List<String> endings() {
    return List.copyOf(endings);
  }

  @Override
  public void close() {
    streams.forEach(FeedStream::close);
  }

  /** The events of one watch. Written by its stream's thread, read by any thread. */
  static final class SeenEvents {
    private final AtomicLong events = new AtomicLong();
    private volatile long lastRevision;
    private volatile boolean outOfOrder;

    void saw(long revision) {
      if (revision <= lastRevision) {
        outOfOrder = true;
      }
      lastRevision = revision;
      events.lazySet(events.get() + 1);
    }

    long events() {
      return events.get();
    }

    long lastRevision() {
      return lastRevision;
    }

    /** Whether a revision was not higher than the one before. */
    boolean outOfOrder() {
      return outOfOrder;
    }
  }

  /** One watch that begins in the past, and how fast it catches up. */
  static final class CatchUpWatch implements FeedSink, AutoCloseable {
    private final LongSupplier nanoTime;
    private final ConcurrentLinkedQueue<String> endings = new ConcurrentLinkedQueue<>();
    private @Nullable FeedStream stream;
    private long beganNanos;
    private long present;
    private long events;
    private volatile @Nullable Past seen;

    CatchUpWatch(LongSupplier nanoTime) {
      this.nanoTime = nanoTime;
    }

    /**
     * Begins it.
     *
     * @param presentRevision the present revision
     */
    void begin(WatchFeed feed, WatchOptions options, long presentRevision) {
      present = presentRevision;
      beganNanos = nanoTime.getAsLong();
      stream = feed.open(this);
      stream.watch(0, Selection.prefix(options.prefix()), options.fromRevision());
    }

    @Override
    public void created(int id) {}

    @Override
    public void written(int id, long revision, ByteBuffer value) {
      events++;
      if (revision >= present && seen == null) {
        seen = new Past(events, (nanoTime.getAsLong() - beganNanos) / 1e9);
      }
    }

    @Override
    public void ended(int id, String why) {
      endings.add(why);
    }

    List<String> endings() {
      return List.copyOf(endings);
    }

    /** Empty if it has not caught up. */
    Optional<Past> seen() {
      return Optional.ofNullable(seen);
    }

    @Override
    public void close() {
      if (stream != null) {
        stream.close();
      }
    }
  }
}
