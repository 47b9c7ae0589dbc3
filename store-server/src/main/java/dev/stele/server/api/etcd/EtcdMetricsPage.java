// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.diagnostics.GuardedPage;
import dev.stele.server.port.Ticker;
import dev.stele.server.transport.http.Reply;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** {@code /metrics} at the etcd listener, where many Prometheus setups scrape etcd. */
final class EtcdMetricsPage {
  /** Scrapes run on the reader threads, so scrapes within this interval share one result. */
  private static final Duration MAX_AGE = Duration.ofSeconds(1);

  private final PrometheusMeterRegistry registry;
  private final Ticker ticker;
  private @Nullable Reply last;
  private long lastNanos;

  EtcdMetricsPage(PrometheusMeterRegistry registry, Ticker ticker) {
    this.registry = registry;
    this.ticker = ticker;
  }

  synchronized Reply scrape() {
    if (last == null || ticker.nanos() - lastNanos >= MAX_AGE.toNanos()) {
      last = GuardedPage.scrape(registry);
      lastNanos = ticker.nanos();
    }
    return last;
  }
}
