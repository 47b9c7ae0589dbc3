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
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The watches of a node. One thread reads each new revision once and sends it to the matching
 * watches. A small thread pool serves the watches that are behind. Neither the apply thread nor the
 * watch thread ever waits for a watcher, so a watcher that stops reading does not affect the
 * others.
 *
 * <p>Other threads put their requests into an inbox. It is bounded: it holds a limited number of
 * requests of each stream, and one result of the pool for each watch.
 */
public final class WatchManager implements AutoCloseable {
  /** Tasks of the inbox that run before new revisions get a turn. */
  private static final int TURN_TASKS = 1_024;

  private static final int POOL_THREADS = 2;

  /** The interval at which the leader is checked. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration IDLE_INTERVAL = Duration.ofSeconds(1);

  private final WatchContext context;
  private final WatchLifecycle lifecycle;
  private final Queue<Runnable> inbox = new ConcurrentLinkedQueue<>();
  private final WorkerThread thread;
  private long pollNanos;

  /**
   * What the watches need from the rest of the node.
   *
   * @param feed must exist before the first entry is applied
   * @param named stores what named watchers report
   * @param accesses refuses unauthorized watches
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
    thread =
        new WorkerThread("stele-watch", this::work, setup.faults(), "the watch manager failed");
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
    pollNanos = ticker.nanos();
  }

  /** Starts the watches of a node. */
  public static WatchManager start(Setup setup) {
    WatchManager manager = new WatchManager(setup, pool());
    setup.feed().onCommit(manager.thread::wake);
    manager.thread.start();
    return manager;
  }

  private static ExecutorService pool() {
    return Executors.newFixedThreadPool(POOL_THREADS, WorkerThread.numbered("stele-watch-reader-"));
  }

  /**
   * Keeps the state at {@code revision} and all later changes from being reclaimed, for a minute at
   * most. Any thread.
   *
   * @return releases the hold
   */
  public Runnable holdHistory(long revision) {
    HistoryHolds holds = context.feed().holds();
    HistoryHolds.Hold hold = holds.hold(revision);
    return () -> holds.release(hold);
  }

  /** Lists the watches. Any thread. Completes on the watch thread, which must not be held up. */
  public CompletableFuture<List<OpenWatch>> openWatches() {
    CompletableFuture<List<OpenWatch>> all = new CompletableFuture<>();
    submit(() -> all.complete(lifecycle.openWatches()));
    return all;
  }

  /** Opens a stream of watches. Any thread. */
  public WatchStream open(WatchSink sink) {
    WatchStream stream = new WatchStream(sink, context, lifecycle);
    submit(() -> lifecycle.opened(stream));
    return stream;
  }

  /**
   * Gracefully ends all streams, including those opened from now on, and directs their clients to
   * another node. Returns once that has begun.
   */
  public void stop() {
    CountDownLatch stopping = new CountDownLatch(1);
    submit(() -> {
      lifecycle.stop(WatchError.of(Reason.NO_QUORUM, "", "this node is stopping"));
      stopping.countDown();
    });
    try {
      if (!stopping.await(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        throw new IllegalStateException("the watch manager did not stop in time");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Stops immediately, without notifying clients. The store may be closed afterwards. */
  @Override
  public void close() {
    context.closing().set(true);
    // The thread submits tasks to the pool, so it stops first.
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
    if (step()) {
      return 0;
    }
    // A leader's contact cannot get old, and without streams no watch has to be ended.
    boolean idle = !lifecycle.hasStreams() && context.leader().leads();
    return lifecycle.notifier().nanosToNext((idle ? IDLE_INTERVAL : POLL_INTERVAL).toNanos());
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
    if (now - pollNanos >= 0) {
      pollNanos = now + POLL_INTERVAL.toNanos();
      lifecycle.poll();
    }
    lifecycle.notifier().run();
    return !inbox.isEmpty() || lifecycle.synced().hasUpdates();
  }
}
