// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Objects;

/**
 * The {@link Workers#status} as Micrometer meters. Needs {@code micrometer-core}.
 *
 * @param pool the tag {@code pool} of each meter
 * @param workers the registry references them weakly, so keep a reference
 */
public record WorkersMeters(String pool, Workers workers) implements MeterBinder {
  public WorkersMeters {
    Objects.requireNonNull(pool, "pool");
    Objects.requireNonNull(workers, "workers");
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    Gauge.builder("stele.workers.running", workers, Workers::running)
        .tag("pool", pool)
        .description("Items that this process owns")
        .register(registry);
    Gauge.builder("stele.workers.problems", workers, now -> now.status().problems().size())
        .tag("pool", pool)
        .description("Background steps that are failing")
        .register(registry);
    FunctionCounter.builder("stele.workers.given.up", workers, now -> now.status().givenUp())
        .tag("pool", pool)
        .description("Items that this process has abandoned")
        .register(registry);
  }
}
