// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.core.auth.Tenant;
import dev.stele.server.core.auth.Tenant.Quota;
import dev.stele.server.core.model.PersistentMap;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.TenantUsage;
import dev.stele.server.port.StateStore;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** The usage and quotas of each tenant. */
final class TenantMetrics {
  private final Supplier<StoreMeta> meta;
  private final StateStore store;
  private final MultiGauge usage;
  private final MultiGauge limit;

  /** The tenants that have rows, with the limits that these rows report. */
  private volatile PersistentMap<Tenant> shown = PersistentMap.empty();

  TenantMetrics(MeterRegistry meters, Supplier<StoreMeta> meta, StateStore store) {
    this.meta = meta;
    this.store = store;
    usage =
        MultiGauge.builder("stele.tenant.usage")
            .description("Facts, bytes or leases that a tenant stores")
            .register(meters);
    limit =
        MultiGauge.builder("stele.tenant.limit")
            .description("A tenant's quota; absent if it has none")
            .register(meters);
  }

  /** Adds and removes rows. Like those of kinds, the others read their own values. */
  void refresh() {
    PersistentMap<Tenant> now = PersistentMap.empty();
    if (meta.get().hasTenants()) {
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        now = snapshot.permissions().tenants().byName();
      }
    }
    if (now.equals(shown)) {
      return;
    }
    shown = now;
    List<Row<?>> usages = new ArrayList<>();
    List<Row<?>> limits = new ArrayList<>();
    now.forEach((name, tenant) -> {
      for (Quota quota : Quota.STORED) {
        usages.add(Row.of(tags(name, quota), () -> usageOf(name, quota)));
      }
      for (Quota quota : tenant.limits().keySet()) {
        limits.add(Row.of(tags(name, quota), () -> limitOf(name, quota)));
      }
    });
    usage.register(usages, false);
    limit.register(limits, false);
  }

  private static Tags tags(String tenant, Quota quota) {
    return Tags.of("tenant", tenant, "quota", quota.word());
  }

  private long usageOf(String name, Quota quota) {
    return quota.of(meta.get().tenants().get(name).orElse(TenantUsage.NONE));
  }

  private double limitOf(String name, Quota quota) {
    return shown
        .get(name)
        .map(it -> it.limits().get(quota))
        .map(Long::doubleValue)
        .orElse(Double.NaN);
  }

  void unbind() {
    usage.register(List.of(), true);
    limit.register(List.of(), true);
  }
}
