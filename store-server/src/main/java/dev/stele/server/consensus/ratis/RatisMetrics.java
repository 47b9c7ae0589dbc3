// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.ratis.metrics.LongCounter;
import org.apache.ratis.metrics.MetricRegistries;
import org.apache.ratis.metrics.MetricRegistryInfo;
import org.apache.ratis.metrics.RatisMetricRegistry;
import org.apache.ratis.metrics.Timekeeper;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/**
 * Receives Ratis's internal metrics. Ratis loads this class as a service. Log sync latencies become
 * the node's {@code stele.fsync}, the log's tasks go to {@link LogActivity}, and everything else is
 * dropped. Ratis's own implementation samples about a hundred timers, has no histograms, and slows
 * down every entry.
 *
 * <p>Ratis uses one instance per JVM; nodes are distinguished by member and group. Two clusters
 * with one name differ only in their threads.
 */
public final class RatisMetrics extends MetricRegistries {
  /** The name used by {@code SegmentedRaftLogMetrics}. It times only the fsync of the log file. */
  private static final String SYNC_TIME = "syncTime";

  /** The suffix of the timers around each task of the log's thread. */
  private static final String TASK_TIME = "ExecutionTime";

  private static final Deque<Bound> LATEST_FIRST = new ConcurrentLinkedDeque<>();
  private static final Timekeeper.Context NOTHING = () -> 0;

  private final Map<MetricRegistryInfo, RatisMetricRegistry> registries = new ConcurrentHashMap<>();

  private record Bound(
      String member, ThreadGroup threads, List<Timer> syncs, LogActivity activity) {}

  /**
   * From now on, reports the work on {@code member}'s log to {@code meters} and {@code activity}.
   */
  static void bind(String member, MeterRegistry meters, LogActivity activity) {
    Timer timer =
        Timer.builder("stele.fsync").description("Latency of Raft log fsyncs").register(meters);
    Timer etcd =
        Timer.builder("etcd.disk.wal.fsync.duration")
            .description("Latency of Raft log fsyncs")
            .register(meters);
    LATEST_FIRST.addFirst(
        new Bound(member, Thread.currentThread().getThreadGroup(), List.of(timer, etcd), activity));
  }

  /** Undoes {@link #bind}. */
  static void unbind(String member, LogActivity activity) {
    LATEST_FIRST.removeIf(bound -> bound.member().equals(member) && bound.activity() == activity);
  }

  /** The node with this name that the current thread belongs to, or else the latest one. */
  private static @Nullable Bound find(String member) {
    ThreadGroup current = Thread.currentThread().getThreadGroup();
    List<Bound> named = LATEST_FIRST.stream().filter(it -> it.member().equals(member)).toList();
    return named.stream()
        .filter(it -> it.threads().parentOf(current))
        .findFirst()
        .orElse(named.isEmpty() ? null : named.get(0));
  }

  @Override
  public void clear() {
    registries.clear();
  }

  @Override
  public RatisMetricRegistry create(MetricRegistryInfo info) {
    return registries.computeIfAbsent(info, Registry::new);
  }

  @Override
  public boolean remove(MetricRegistryInfo info) {
    return registries.remove(info) != null;
  }

  @Override
  public Optional<RatisMetricRegistry> get(MetricRegistryInfo info) {
    return Optional.ofNullable(registries.get(info));
  }

  @Override
  public Set<MetricRegistryInfo> getMetricRegistryInfos() {
    return Set.copyOf(registries.keySet());
  }

  @Override
  public Collection<RatisMetricRegistry> getMetricRegistries() {
    return List.copyOf(registries.values());
  }

  /** Not needed: {@code /metrics} shows the metrics. */
  @Override
  public void addReporterRegistration(
      Consumer<RatisMetricRegistry> reporter, Consumer<RatisMetricRegistry> stopper) {}

  @Override
  public void enableJmxReporter() {}

  @Override
  public void enableConsoleReporter(TimeDuration period) {}

  private record Registry(MetricRegistryInfo info) implements RatisMetricRegistry {
    @Override
    public Timekeeper timer(String name) {
      Bound bound = find(info.getPrefix());
      if (bound != null && name.endsWith(TASK_TIME)) {
        return tasks(bound.activity());
      }
      if (bound == null || !name.equals(SYNC_TIME)) {
        return () -> NOTHING;
      }
      return () -> {
        long beganNanos = Ticker.SYSTEM.nanos();
        return () -> synced(bound, Ticker.SYSTEM.nanos() - beganNanos);
      };
    }

    private static Timekeeper tasks(LogActivity activity) {
      Timekeeper.Context end =
          () -> {
            activity.ended();
            return 0;
          };
      return () -> {
        activity.began();
        return end;
      };
    }

    private static long synced(Bound bound, long nanos) {
      bound.activity().synced(nanos);
      for (Timer timer : bound.syncs()) {
        timer.record(nanos, TimeUnit.NANOSECONDS);
      }
      return nanos;
    }

    @Override
    public LongCounter counter(String name) {
      return new Counter(new LongAdder());
    }

    @Override
    public boolean remove(String name) {
      return false;
    }

    @Override
    public <T> void gauge(String name, Supplier<Supplier<T>> gauge) {}

    @Override
    public MetricRegistryInfo getMetricRegistryInfo() {
      return info;
    }
  }

  /** Ratis asks some of them for their value. */
  private record Counter(LongAdder value) implements LongCounter {
    @Override
    public void inc(long by) {
      value.add(by);
    }

    @Override
    public void dec(long by) {
      value.add(-by);
    }

    @Override
    public long getCount() {
      return value.sum();
    }
  }
}
