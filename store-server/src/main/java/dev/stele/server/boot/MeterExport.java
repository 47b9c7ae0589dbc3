// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.DoubleSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Describes the {@code stele.*} meters of a node with JDK types only, because the application's
 * Micrometer may be another copy than the node's. Thread-safe.
 */
final class MeterExport implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MeterExport.class);

  private final Function<Reading, Runnable> sink;
  private final Map<Meter.Id, List<Runnable>> removals = new ConcurrentHashMap<>();

  /** Keeps the store from closing while the application reads one of its meters. */
  private final ReadWriteLock reads = new ReentrantReadWriteLock();

  private volatile boolean closed;

  enum Type {
    GAUGE,
    COUNTER,
    TIMER
  }

  /**
   * One meter.
   *
   * @param value for a timer, the total in seconds
   * @param count for a timer, the number of events
   */
  record Reading(
      Type type,
      String name,
      Map<String, String> tags,
      @Nullable String description,
      @Nullable String unit,
      DoubleSupplier value,
      DoubleSupplier count) {}

  /**
   * @param sink receives each present and future meter, and returns what removes it again
   */
  MeterExport(MeterRegistry registry, Function<Reading, Runnable> sink) {
    this.sink = sink;
    registry.config().onMeterAdded(this::add).onMeterRemoved(meter -> remove(meter.getId()));
    registry.forEachMeter(this::add);
  }

  private void add(Meter meter) {
    if (closed || !meter.getId().getName().startsWith("stele.")) {
      return;
    }
    try {
      removals.computeIfAbsent(meter.getId(), id -> readings(meter).stream().map(sink).toList());
    } catch (RuntimeException | LinkageError e) {
      LOG.atWarn()
          .setCause(e)
          .log("the application's registry rejected the meter {}", meter.getId().getName());
    }
    if (closed) {
      remove(meter.getId());
    }
  }

  private List<Reading> readings(Meter meter) {
    Meter.Id id = meter.getId();
    if (meter instanceof Gauge gauge) {
      return List.of(reading(Type.GAUGE, id, gauge::value, () -> 0));
    } else if (meter instanceof Counter counter) {
      return List.of(reading(Type.COUNTER, id, counter::count, () -> 0));
    } else if (meter instanceof FunctionCounter counter) {
      return List.of(reading(Type.COUNTER, id, counter::count, () -> 0));
    } else if (meter instanceof Timer timer) {
      return List.of(
          reading(Type.TIMER, id, () -> timer.totalTime(TimeUnit.SECONDS), timer::count));
    } else if (meter instanceof FunctionTimer timer) {
      return List.of(
          reading(Type.TIMER, id, () -> timer.totalTime(TimeUnit.SECONDS), timer::count));
    } else if (meter instanceof DistributionSummary summary) {
      Meter.Id count = id.withName(id.getName() + ".count").withBaseUnit(null);
      return List.of(
          reading(Type.COUNTER, id.withName(id.getName() + ".sum"), summary::totalAmount, () -> 0),
          reading(Type.COUNTER, count, summary::count, () -> 0));
    }
    return List.of();
  }

  private Reading reading(Type type, Meter.Id id, DoubleSupplier value, DoubleSupplier count) {
    Map<String, String> tags = new TreeMap<>();
    id.getTags().forEach(tag -> tags.put(tag.getKey(), tag.getValue()));
    return new Reading(
        type,
        id.getName(),
        tags,
        id.getDescription(),
        id.getBaseUnit(),
        () -> read(value),
        () -> read(count));
  }

  private double read(DoubleSupplier value) {
    reads.readLock().lock();
    try {
      return closed ? Double.NaN : value.getAsDouble();
    } finally {
      reads.readLock().unlock();
    }
  }

  private void remove(Meter.Id id) {
    List<Runnable> steps = removals.remove(id);
    if (steps == null) {
      return;
    }
    for (Runnable step : steps) {
      try {
        step.run();
      } catch (RuntimeException | LinkageError e) {
        LOG.atWarn()
            .setCause(e)
            .log("the application's registry failed to remove the meter {}", id.getName());
      }
    }
  }

  /** Removes all meters from the application's registry. */
  @Override
  public void close() {
    reads.writeLock().lock();
    try {
      closed = true;
    } finally {
      reads.writeLock().unlock();
    }
    removals.keySet().forEach(this::remove);
  }
}
