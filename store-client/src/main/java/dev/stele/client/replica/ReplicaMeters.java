// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.replica;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.TimeGauge;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The status of a replica, an informer or a live configuration as Micrometer gauges. Needs {@code
 * micrometer-core}.
 *
 * <pre>{@code
 * new ReplicaMeters("routes", informer::status).bindTo(registry);
 * }</pre>
 *
 * @param name the tag {@code name} of each gauge
 * @param status is called at each scrape
 */
public record ReplicaMeters(String name, Supplier<ReplicaStatus> status) implements MeterBinder {
  public ReplicaMeters {
    Objects.requireNonNull(name, "name");
    Objects.requireNonNull(status, "status");
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    TimeGauge.builder(
            "stele.replica.age",
            () -> status.get().state().map(now -> (double) now.age().toMillis()).orElse(Double.NaN),
            TimeUnit.MILLISECONDS)
        .tag("name", name)
        .description("Age of the state that readers see; NaN before there is one")
        .register(registry);
    Gauge.builder("stele.replica.trouble", () -> status.get().trouble().isPresent() ? 1 : 0)
        .tag("name", name)
        .description("1 while a background step is failing")
        .register(registry);
    Gauge.builder("stele.replica.refusing", () -> status.get().refused().isPresent() ? 1 : 0)
        .tag("name", name)
        .description("1 while the application refuses the newest state")
        .register(registry);
  }
}
