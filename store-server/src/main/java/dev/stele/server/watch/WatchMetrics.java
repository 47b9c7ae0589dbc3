// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/** Metrics of a node's watches. Thread-safe. */
final class WatchMetrics {
  private final AtomicInteger watchers = new AtomicInteger();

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

    byCaller.merge(caller(watcher), 1, Integer::sum);
  }

  void ended(Watcher watcher) {
    watchers.decrementAndGet();

    byCaller.computeIfPresent(caller(watcher), (name, has) -> has == 1 ? null : has - 1);
    behind.remove(watcher);
  }

  private static String caller(Watcher watcher) {
    return watcher.stream().sink().caller().name();
  }

  /** The number of watches of the caller {@code name}. */
  int of(String name) {
    return byCaller.getOrDefault(name, 0);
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
