// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exports the budget as metrics, and compares it with the heap. If a collection leaves the old
 * generation nearly full, something is outside the budget, and the node sheds load for a while.
 */
public final class MemoryMonitor {
  private static final int FULL_PERCENT = 85;

  /** Shedding also ends by time, because a node that sheds load may not collect again for long. */
  static final Duration SHEDDING_TIME = Duration.ofSeconds(3);

  private static final int LOGGED_CALLERS = 5;
  private static final Logger log = LoggerFactory.getLogger(MemoryMonitor.class);

  private final MemoryBudget budget;
  private final Ticker ticker;
  private final MeterRegistry meters;
  private final Supplier<MemoryUsage> lastCollection;
  private final Counter backstops;
  private final List<LongSupplier> parts = new CopyOnWriteArrayList<>();
  private long liveBytes;
  private long sheddingEndNanos;
  private boolean shedding;
  private volatile long unaccountedBytes;

  public MemoryMonitor(MemoryBudget budget, Ticker ticker, MeterRegistry meters) {
    this(budget, ticker, meters, oldGeneration());
  }

  /**
   * @param lastCollection the usage of the old generation after its last collection
   */
  MemoryMonitor(
      MemoryBudget budget,
      Ticker ticker,
      MeterRegistry meters,
      Supplier<MemoryUsage> lastCollection) {
    this.budget = budget;
    this.ticker = ticker;
    this.meters = meters;
    this.lastCollection = lastCollection;
    liveBytes = lastCollection.get().getUsed();
    backstops =
        Counter.builder("stele.memory.backstop")
            .description("Garbage collections that left the heap so full that the node shed load")
            .register(meters);
    exportPools();
    exportTotals();
  }

  /** Only the old generation, or a collector's single one, has a usage threshold. */
  private static Supplier<MemoryUsage> oldGeneration() {
    MemoryUsage unknown = new MemoryUsage(0, 0, 0, -1);
    return ManagementFactory.getMemoryPoolMXBeans().stream()
        .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported())
        .filter(pool -> pool.getCollectionUsage() != null && !pool.getName().contains("Young"))
        .max(Comparator.comparingLong(pool -> pool.getUsage().getMax()))
        .<Supplier<MemoryUsage>>map((MemoryPoolMXBean pool) -> pool::getCollectionUsage)
        .orElse(() -> unknown);
  }

  private void exportPools() {
    for (Purpose purpose : Purpose.values()) {
      String name = purpose.name().toLowerCase(Locale.ROOT);
      used("protected", name, () -> budget.protectedBytes(purpose));
      if (purpose != Purpose.PEER) {
        used("clients", name, () -> budget.clientBytes(purpose));
      }
    }
    HeapShares shares = budget.shares();
    limit("clients", budget::clientsLimit);
    limit("protected", () -> shares.protectedCalls() + shares.unflushedWrites());
    // Events, schemas, and the open and closed segments of the Raft log.
    limit("caches", () -> 4 * shares.cache());
    rejections("clients", budget.clientRejections);
    rejections("protected", budget.protectedRejections);
  }

  private void exportTotals() {
    Gauge.builder("stele.memory.waiting", budget::waiting)
        .description("Requests and responses that wait for memory")
        .register(meters);
    Gauge.builder("stele.memory.unaccounted.bytes", () -> unaccountedBytes)
        .description("Live heap outside the budget, at the last collection of the old generation")
        .register(meters);
    Gauge.builder(
            "stele.api.calls",
            () -> budget.reservations(Purpose.CALL) + budget.reservations(Purpose.STREAM))
        .description("Requests in flight, including forwarded ones")
        .register(meters);
    Gauge.builder("stele.api.request.bytes", () -> total(Purpose.REQUEST))
        .description("Memory of the requests in flight")
        .baseUnit("bytes")
        .register(meters);
    Gauge.builder("stele.watch.backlog.bytes", () -> total(Purpose.BACKLOG))
        .description("Bytes sent to watchers that they have not read yet")
        .baseUnit("bytes")
        .register(meters);
  }

  private long total(Purpose purpose) {
    return budget.clientBytes(purpose) + budget.protectedBytes(purpose);
  }

  /** Adds a part of the node that keeps within its own limit or {@link HeapShares share}. */
  public void track(String pool, String purpose, LongSupplier bytes) {
    parts.add(bytes);
    used(pool, purpose, bytes);
  }

  /** Adds a part whose memory explains nothing of the live heap. */
  public void trackOffHeap(String pool, String purpose, LongSupplier bytes) {
    used(pool, purpose, bytes);
  }

  private void used(String pool, String purpose, LongSupplier bytes) {
    Gauge.builder("stele.memory.used.bytes", bytes::getAsLong)
        .description("Memory in use, by pool and purpose")
        .tags("pool", pool, "purpose", purpose)
        .register(meters);
  }

  private void limit(String pool, LongSupplier bytes) {
    Gauge.builder("stele.memory.limit.bytes", bytes::getAsLong)
        .description("Size of each pool of the memory budget")
        .tag("pool", pool)
        .register(meters);
  }

  private void rejections(String pool, LongAdder count) {
    FunctionCounter.builder("stele.memory.rejections", count, LongAdder::sum)
        .description("Connections, calls and watches rejected for lack of memory")
        .tag("pool", pool)
        .register(meters);
  }

  /** One thread calls it several times a second. */
  public void check() {
    MemoryUsage old = lastCollection.get();
    if (old.getUsed() != liveBytes) {
      liveBytes = old.getUsed();
      long accounted = budget.usedBytes() + parts.stream().mapToLong(LongSupplier::getAsLong).sum();
      unaccountedBytes = Math.max(0, liveBytes - accounted);
      if (old.getMax() > 0 && liveBytes > old.getMax() / 100 * FULL_PERCENT) {
        shed(old);
      } else {
        sheddingEndNanos = ticker.nanos();
      }
    }
    if (shedding && ticker.nanos() - sheddingEndNanos >= 0) {
      shedding = false;
      budget.shed(false);
    }
  }

  private void shed(MemoryUsage old) {
    backstops.increment();
    sheddingEndNanos = ticker.nanos() + SHEDDING_TIME.toNanos();
    if (shedding) {
      return;
    }
    shedding = true;
    budget.shed(true);
    List<Map.Entry<String, Long>> callers = new ArrayList<>(budget.usageByCaller().entrySet());
    callers.sort(Map.Entry.<String, Long>comparingByValue().reversed());
    log.atWarn()
        .log(
            "{} of {} MiB of the old generation are live, so this node delays large requests and"
                + " rejects new watches: increase the heap. Largest callers, in bytes: {}",
            old.getUsed() >> 20,
            old.getMax() >> 20,
            callers.subList(0, Math.min(LOGGED_CALLERS, callers.size())));
  }
}
