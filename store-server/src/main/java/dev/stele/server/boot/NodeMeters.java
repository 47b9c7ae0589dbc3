// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.boot.MeterExport.Reading;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Adds a node's {@code stele.*} metrics to the application's Micrometer registry, until the node
 * stops. Timers have a count and a total; their histograms are only at the node's {@code /metrics}.
 *
 * <pre>{@code
 * new NodeMeters(server).bindTo(registry);
 * }</pre>
 */
// stele-embedded copies this class without relocating Micrometer. So it has no nested class, and
// exchanges only JDK types with the node.
public final class NodeMeters implements MeterBinder {
  private final StoreServer server;

  public NodeMeters(StoreServer server) {
    this.server = server;
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    server.exportMeters(reading -> {
      Meter meter = register(reading, registry);
      return () -> {
        try {
          registry.remove(meter);
        } finally {
          // The registry holds it only weakly.
          Reference.reachabilityFence(reading);
        }
      };
    });
  }

  private static Meter register(Reading reading, MeterRegistry registry) {
    List<Tag> tags = new ArrayList<>();
    reading.tags().forEach((key, value) -> tags.add(Tag.of(key, value)));
    if (reading.type() == MeterExport.Type.TIMER) {
      return FunctionTimer.builder(
              reading.name(),
              reading,
              it -> (long) it.count().getAsDouble(),
              it -> it.value().getAsDouble(),
              TimeUnit.SECONDS)
          .tags(tags)
          .description(reading.description())
          .register(registry);
    }
    if (reading.type() == MeterExport.Type.COUNTER) {
      return FunctionCounter.builder(reading.name(), reading, it -> it.value().getAsDouble())
          .tags(tags)
          .description(reading.description())
          .baseUnit(reading.unit())
          .register(registry);
    }
    return Gauge.builder(reading.name(), reading, it -> it.value().getAsDouble())
        .tags(tags)
        .description(reading.description())
        .baseUnit(reading.unit())
        .register(registry);
  }
}
