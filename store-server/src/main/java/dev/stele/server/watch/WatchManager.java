// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.common.AccessGuard;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.server.watch.UnsyncedWatches.HistoryReader;
import dev.stele.server.watch.WatchFeed.EventBuffer.EventEncoder;
import dev.stele.server.watch.WatchSpec.Selector;
import dev.stele.server.watch.WatchSpec.WatcherName;
import dev.stele.server.watch.WatchStream.WatchError;
import dev.stele.server.watch.WatchStream.WatchSink;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The watches of a node. One thread reads each new revision once and sends it to the watches that
 * it concerns. A small pool of threads reads for watches that are behind. Neither the thread that
 * applies entries nor the watch thread ever waits for a watcher, so a watcher that stops reading
 * costs the others nothing.
 *
 * <p>Other threads put their requests into an inbox. It is limited by the number of streams: each
 * has at most one request and two tasks of the pool in it.
 */
public final class WatchManager implements AutoCloseable {
  /** Tasks of the inbox that run before new revisions get a turn. */
  private static final int TURN_TASKS = 1_024;

  private static final int POOL_THREADS = 2;

  /** The interval at which the leader is checked. */
  private static final Duration LOOK_EVERY = Duration.ofMillis(250);

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  private final WatchContext context;
  private final WatchLifecycle lifecycle;
  private final Queue<Runnable> inbox = new ConcurrentLinkedQueue<>();
  private final WorkerThread thread;
  private long lookNanos;

  /**
   * What the watches need from the rest of the node.
   *
   * @param feed must exist before the first entry is applied
   * @param named stores what named watchers report
   * @param accesses refuses watches of what their callers may not read
   */
  public record Setup(
      WatchFeed feed,
      StateStore store,
      ReadIndex readIndex,
      Leadership leadership,
      EventEncoder encoder,
      NamedWatchers named,
      WatchSettings settings,
      Ticker ticker,
      MeterRegistry meters,
      AccessGuard accesses,
      FaultPolicy faults) {}

  /** Makes a manager without a thread, for tests that call {@link #step} themselves. */
  WatchManager(Setup setup, Executor pool) {
    Ticker ticker = setup.ticker();
    thread = new WorkerThread("stele-watch", this::work, setup.faults(), "the watches failed");
    context =
        new WatchContext(
            setup.feed(),
            setup.store(),
            setup.readIndex(),
            new LeaderMonitor(setup.leadership(), ticker),
            setup.encoder(),
            setup.named(),
            setup.settings(),
            new WatchMetrics(setup.meters(), setup.feed()),
            setup.accesses(),
            ticker,
            setup.faults(),
            this::submit,
            pool,
            new AtomicBoolean());
    lifecycle = new WatchLifecycle(context);
    lookNanos = ticker.nanos();
  }

  /** Starts the watches of a node. */
  public static WatchManager start(Setup setup) {
    WatchManager manager = new WatchManager(setup, pool());
    setup.feed().tell(manager.thread::wake);
    manager.thread.start();
    return manager;
  }

  private static ExecutorService pool() {
    AtomicInteger number = new AtomicInteger();
    return Executors.newFixedThreadPool(
        POOL_THREADS,
        task -> {
          Thread reader = new Thread(task, "stele-watch-reader-" + number.incrementAndGet());
          reader.setDaemon(true);
          return reader;
        });
  }

  /** Opens a stream of watches. Any thread. */
  public WatchStream open(WatchSink sink) {
    WatchStream stream = new WatchStream(sink, context, lifecycle);
    submit(() -> lifecycle.opened(stream));
    return stream;
  }

  /**
   * Ends all streams in an orderly way, and all that are opened from now on: their owners are told
   * to go to another node. Returns when that has begun.
   */
  public void stop() {
    CountDownLatch told = new CountDownLatch(1);
    submit(
        () -> {
          lifecycle.stop(WatchError.of(Reason.NO_QUORUM, "", "this node is stopping"));
          told.countDown();
        });
    try {
      if (!told.await(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        throw new IllegalStateException("the watches do not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Ends at once without telling anybody. The store may be closed afterwards. */
  @Override
  public void close() {
    context.closing().set(true);
    // The thread gives tasks to the pool, so it ends first.
    thread.close();
    if (context.pool() instanceof ExecutorService readers) {
      readers.shutdownNow();
      try {
        readers.awaitTermination(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void submit(Runnable task) {
    inbox.add(task);
    thread.wake();
  }

  private long work() {
    return step() ? 0 : lifecycle.notifier().nanosToNext(LOOK_EVERY.toNanos());
  }

  /** Does some of the work. Returns whether there is more to do now. */
  boolean step() {
    for (int done = 0; done < TURN_TASKS; done++) {
      Runnable task = inbox.poll();
      if (task == null) {
        break;
      }
      task.run();
    }
    lifecycle.deliver();
    long now = context.ticker().nanos();
    if (now - lookNanos >= 0) {
      lookNanos = now + LOOK_EVERY.toNanos();
      lifecycle.look();
    }
    lifecycle.notifier().run();
    return !inbox.isEmpty() || lifecycle.synced().hasNews();
  }

  /**
   * What all watches of a node share.
   *
   * @param inbox runs tasks on the watch thread, in order
   * @param pool reads the store for watches that are behind
   * @param closing whether the node is stopping
   */
  record WatchContext(
      WatchFeed feed,
      StateStore store,
      ReadIndex readIndex,
      LeaderMonitor leader,
      EventEncoder encoder,
      NamedWatchers named,
      WatchSettings settings,
      WatchMetrics metrics,
      AccessGuard accesses,
      Ticker ticker,
      FaultPolicy faults,
      Executor inbox,
      Executor pool,
      AtomicBoolean closing) {
    HistoryReader reader() {
      return new HistoryReader(store, feed.buffer(), encoder);
    }
  }

  /** Metrics of a node's watches. Thread-safe. */
  static final class WatchMetrics {
    private final AtomicInteger watchers = new AtomicInteger();
    private final AtomicInteger weight = new AtomicInteger();
    private final Map<String, Integer> byCaller = new ConcurrentHashMap<>();
    private final Set<Watcher> behind = ConcurrentHashMap.newKeySet();
    private final Counter synced;
    private final Counter late;

    WatchMetrics(MeterRegistry meters, WatchFeed feed) {
      Gauge.builder("stele.watchers", watchers, AtomicInteger::get)
          .description("Active watches on this node")
          .register(meters);
      Gauge.builder("stele.watch.lag", this, metrics -> metrics.lag(feed.applied()))
          .description("Lag of the slowest watch, in revisions")
          .register(meters);
      Gauge.builder("stele.watch.ring.bytes", feed, it -> it.buffer().bytes())
          .description("Memory used to cache recent events for watches")
          .baseUnit("bytes")
          .register(meters);
      synced = events(meters, "live");
      late = events(meters, "behind");
    }

    private static Counter events(MeterRegistry meters, String from) {
      return Counter.builder("stele.watch.events")
          .description("Watch events sent")
          .tag("watch", from)
          .register(meters);
    }

    void began(Watcher watcher) {
      watchers.incrementAndGet();
      weight.addAndGet(watcher.spec().weight());
      byCaller.merge(caller(watcher), 1, Integer::sum);
    }

    void ended(Watcher watcher) {
      watchers.decrementAndGet();
      weight.addAndGet(-watcher.spec().weight());
      byCaller.computeIfPresent(caller(watcher), (name, has) -> has == 1 ? null : has - 1);
      behind.remove(watcher);
    }

    private static String caller(Watcher watcher) {
      return watcher.stream().sink().caller().name();
    }

    /** The watches of the caller {@code name}. */
    int of(String name) {
      return byCaller.getOrDefault(name, 0);
    }

    /** The total weight of all watches. */
    int weight() {
      return weight.get();
    }

    void behind(Watcher watcher) {
      behind.add(watcher);
    }

    void caughtUp(Watcher watcher) {
      behind.remove(watcher);
    }

    void sent(int events, boolean keepsUp) {
      (keepsUp ? synced : late).increment(events);
    }

    private double lag(long applied) {
      return behind.stream()
          .mapToLong(watcher -> Math.max(0, applied + 1 - watcher.behindFrom()))
          .max()
          .orElse(0);
    }
  }

  /**
   * Limits for a node's watches.
   *
   * @param ringBytes the size of the event buffer, including encoded events
   * @param ringRevisions the number of revisions in the event buffer; a power of two
   * @param watchesPerStream the number of watches in one stream
   * @param watches the total weight of all watches at this node; a watch of many kinds has a weight
   *     of up to three
   */
  public record WatchSettings(
      long ringBytes, int ringRevisions, int watchesPerStream, int watches) {
    /** The most watches in one stream. */
    public static final int STREAM_MAX = 10_000;

    private static final long RING_BYTES_MAX = 64L << 20;

    /**
     * The event buffer takes this part of the heap. Its objects live for a second or two.
     * Generational garbage collectors handle that badly: they copy such objects several times
     * before these die. So a small heap has a small buffer, and watches that are further behind
     * read the store.
     */
    private static final int RING_PART_OF_HEAP = 16;

    private static final int RING_REVISIONS = 1 << 16;
    private static final long HEAP_PER_WATCH = 4 << 10;
    private static final long WATCHES_MAX = 1_000_000;

    public WatchSettings {
      if (ringBytes < 1 || watchesPerStream < 1 || watches < 1) {
        throw new IllegalArgumentException("at least 1 of everything is needed");
      }
      if (Integer.bitCount(ringRevisions) != 1) {
        throw new IllegalArgumentException("ringRevisions: " + ringRevisions + ", no power of two");
      }
    }

    /**
     * The default limits. A heap can hold one watch for each 4 KiB, up to a million. A sixteenth of
     * it, up to 64 MiB, is for the event buffer.
     */
    public static WatchSettings forHeap(long heapBytes) {
      long watches = Math.min(WATCHES_MAX, heapBytes / HEAP_PER_WATCH);
      long buffer = Math.max(1, Math.min(RING_BYTES_MAX, heapBytes / RING_PART_OF_HEAP));
      return new WatchSettings(
          buffer, RING_REVISIONS, STREAM_MAX, (int) Math.max(STREAM_MAX, watches));
    }
  }

  /**
   * Whether this node hears from a leader. Watches survive an election, but not a longer silence.
   * One thread updates it; any thread asks.
   */
  static final class LeaderMonitor {
    /** How long a leader may be silent before it counts as missing. */
    static final Duration PATIENCE = Duration.ofSeconds(3);

    /** Refuses a watch that does not want to stay without a leader. */
    static final WatchError NONE_KNOWN =
        WatchError.of(Reason.NO_QUORUM, "", "this node hears of no leader");

    private final Leadership leadership;
    private final Ticker ticker;
    private long heardNanos;
    private volatile boolean known = true;

    LeaderMonitor(Leadership leadership, Ticker ticker) {
      this.leadership = leadership;
      this.ticker = ticker;
      heardNanos = ticker.nanos();
    }

    /** Checks the leader again. */
    void look() {
      Leadership.Standing standing = leadership.standing();
      long now = ticker.nanos();
      if (isHeard(standing)) {
        long heard = now - Duration.ofMillis(standing.contactAgeMillis()).toNanos();
        heardNanos = heard - heardNanos > 0 ? heard : heardNanos;
      }
      known = now - heardNanos <= PATIENCE.toNanos();
    }

    /**
     * Whether a leader is known. A leader that appeared after the last check counts at once, so
     * that nobody is refused because of old information.
     */
    boolean isKnown() {
      return known || isHeard(leadership.standing());
    }

    private static boolean isHeard(Leadership.Standing standing) {
      return standing.leader().isPresent() && standing.contactAgeMillis() <= PATIENCE.toMillis();
    }
  }

  /** Receives the reports of this node's named watchers. Any thread; never blocks. */
  public interface NamedWatchers {
    /** Accepts every watcher and stores nothing. */
    NamedWatchers NONE = (name, selector) -> new Seat.Empty();

    /**
     * Opens a watch with a name. It replaces an older watch of the same name, whose later reports
     * are refused.
     */
    Opening open(WatcherName name, Selector selector);

    sealed interface Opening {}

    /**
     * A newer incarnation has the name, or there are too many names.
     *
     * @param reason FENCED or LIMIT_REACHED
     */
    record Turned(Reason reason, String message) implements Opening {}

    /** Receives the reports of one named watcher on one stream. */
    non-sealed interface Seat extends Opening {
      /**
       * The watcher has handled everything that it was sent up to {@code revision}.
       *
       * @param refusal why it refused the revision; empty if it applied it
       * @return the problem if the report is not accepted: FENCED if a newer stream has the name
       */
      Optional<Turned> report(long revision, String refusal);

      /** The stream is gone. The last reports are kept for a while. */
      void close();

      /** Stores nothing. */
      final class Empty implements Seat {
        @Override
        public Optional<Turned> report(long revision, String refusal) {
          return Optional.empty();
        }

        @Override
        public void close() {
          // Nothing is stored.
        }
      }
    }
  }
}
