// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.compare.Ports;
import dev.stele.bench.growth.Finding.Figure;
import dev.stele.bench.growth.GrowthCluster.SteleClusters;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A real cluster of {@code bench growth} is filled, measured, restarted and taken away. */
@Tag("long")
@Timeout(180)
final class SteleClustersIT {
  private static final int BASE_PORT = 23_600;
  private static final Duration SHORTLY = Duration.ofSeconds(1);

  @TempDir private Path folder;
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

  @AfterEach
  void stop() {
    timer.shutdownNow();
  }

  @Test
  void clusterIsFilledMeasuredRestartedAndRemoved() throws Exception {
    Map<String, String> environment = new HashMap<>(System.getenv());
    Path data = folder.resolve("data");
    SteleClusters clusters =
        new SteleClusters(Path.of("..", "stele"), environment, data, new Ports(BASE_PORT), timer);
    try (GrowthCluster cluster = clusters.start(3)) {
      cluster.fill(0, GrowthPlan.BASE_FACTS);
      for (Measure what : new Measure[] {Measure.PUT, Measure.GET, Measure.LIST}) {
        Figure figure = cluster.measure(what, GrowthPlan.BASE_FACTS, SHORTLY);
        assertThat(figure.value()).as(what.id()).isPositive();
      }
      Figure watched = cluster.watch(10, SHORTLY);
      assertThat(watched.value()).isPositive();
      assertThat(watched.note()).doesNotContain("EVENTS ARE MISSING");
      assertThat(cluster.diskBytes()).isGreaterThan(256L * GrowthPlan.BASE_FACTS);
      assertThat(cluster.restart().value()).isPositive();
    }
    assertThat(data).doesNotExist();
  }
}
