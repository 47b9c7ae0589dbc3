// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Ticker;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Flushes a store in the background, so that little has to be replayed after a crash. A flush
 * begins after a number of changes, a number of bytes, or some time ({@link StorageSettings}).
 * Between flushes it writes memtables back to RocksDB as soon as they are large enough.
 *
 * <p>Close it before the store. Closing waits for a flush that has begun.
 */
public final class FlushScheduler implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FlushScheduler.class);

  private final RocksStateStore store;
  private final FlushTrigger trigger;
  private final Consumer<LogPosition> durableListener;
  private final WorkerThread thread;

  private FlushScheduler(
      RocksStateStore store,
      StorageSettings settings,
      Ticker ticker,
      FaultPolicy faults,
      Consumer<LogPosition> durableListener) {
    this.store = store;
    this.durableListener = durableListener;
    thread = new WorkerThread("stele-flush", this::step, faults, "the background flush failed");
    trigger = new FlushTrigger(settings, store.memTableBytes(), ticker, thread::wake);
  }

  /**
   * Starts the thread. Call this before the first commit, because earlier commits are not counted.
   *
   * @param settings decide when a flush begins
   * @param faults notified when a flush or the listener fails; no flush follows
   * @param durableListener receives each position that a flush made durable, in order, on the
   *     thread of this scheduler
   */
  public static FlushScheduler start(
      RocksStateStore store,
      StorageSettings settings,
      Ticker ticker,
      FaultPolicy faults,
      Consumer<LogPosition> durableListener) {
    FlushScheduler scheduler = new FlushScheduler(store, settings, ticker, faults, durableListener);
    store.countFor(scheduler.trigger);
    scheduler.thread.start();
    return scheduler;
  }

  private long step() {
    switch (trigger.due()) {
      case FLUSH -> flush();
      case WRITE_BACK -> store.writeBack();
      case NOTHING_YET -> {
        return trigger.nanosUntilDue();
      }
    }
    return 0;
  }

  private void flush() {
    LogPosition durable = store.flush();
    LOG.atDebug()
        .addKeyValue("term", durable.term())
        .addKeyValue("index", durable.index())
        .log("flushed the store");
    durableListener.accept(durable);
  }

  @Override
  public void close() {
    store.stopCounting();
    thread.close();
  }
}
