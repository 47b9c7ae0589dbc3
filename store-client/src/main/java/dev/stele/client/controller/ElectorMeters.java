// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.controller.Elector.ElectorState;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Objects;

/**
 * The {@link Elector#status} as Micrometer gauges. Needs {@code micrometer-core}.
 *
 * @param lease the tag {@code lease} of each gauge
 * @param elector the registry references it weakly, so keep a reference
 */
public record ElectorMeters(String lease, Elector elector) implements MeterBinder {
  public ElectorMeters {
    Objects.requireNonNull(lease, "lease");
    Objects.requireNonNull(elector, "elector");
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    Gauge.builder(
            "stele.elector.leading",
            elector,
            now -> now.status().state() == ElectorState.LEADING ? 1 : 0)
        .tag("lease", lease)
        .description("1 if this process leads")
        .register(registry);
    Gauge.builder(
            "stele.elector.trouble", elector, now -> now.status().trouble().isPresent() ? 1 : 0)
        .tag("lease", lease)
        .description("1 if something has failed since the last term began")
        .register(registry);
  }
}
