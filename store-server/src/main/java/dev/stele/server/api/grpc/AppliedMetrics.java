// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.server.watch.WatcherRegistry;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongSupplier;

/** Shows how many revisions each named watcher is behind this node. */
public final class AppliedMetrics {
  private final WatcherRegistry registry;
  private final LongSupplier revision;
  private final MultiGauge lag;
  private long namesVersion;

  /**
   * @param revision the latest one of this node
   */
  public AppliedMetrics(MeterRegistry meters, WatcherRegistry registry, LongSupplier revision) {
    this.registry = registry;
    this.revision = revision;
    this.lag =
        MultiGauge.builder("stele.applied.lag")
            .description("revisions that a named watcher of this node has not reported as applied")
            .register(meters);
  }

  /**
   * Adds and removes rows as watchers come and go. Called periodically by one thread. Existing rows
   * are not replaced, because a scrape could then see them twice.
   */
  public void refresh() {
    long now = registry.namesVersion();
    if (now == namesVersion) {
      return;
    }
    namesVersion = now;
    List<Row<?>> rows = new ArrayList<>();
    for (String name : registry.names()) {
      rows.add(Row.of(Tags.of("watcher", name), () -> lag(name)));
    }
    lag.register(rows, false);
  }

  private double lag(String name) {
    OptionalLong applied = registry.applied(name);
    return applied.isPresent()
        ? Math.max(0, revision.getAsLong() - applied.getAsLong())
        : Double.NaN;
  }

  /** Removes all rows: the meter registry may live longer than this node. */
  public void unbind() {
    lag.register(List.of(), true);
  }
}
