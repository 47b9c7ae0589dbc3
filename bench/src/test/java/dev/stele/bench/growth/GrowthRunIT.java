// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.system.Ports;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
@Timeout(180)
final class GrowthRunIT {
  @TempDir private Path folder;

  @Test
  void clusterIsFilledMeasuredRestartedAndRemoved() throws Exception {
    GrowthPlan plan =
        new GrowthPlan(List.of(12_000), List.of(), List.of(), Duration.ZERO, Duration.ofSeconds(2));

    List<Finding> findings =
        new GrowthRun(
                plan,
                Path.of("..", "stele"),
                System.getenv(),
                folder,
                new Ports(23_600),
                line -> {})
            .run();

    assertThat(findings).extracting(Finding::what).containsExactlyInAnyOrder(Measure.values());
    assertThat(findings)
        .allSatisfy(finding -> {
          assertThat(finding.problem()).isEmpty();
          assertThat(finding.facts()).isEqualTo(12_000);
          assertThat(finding.measured().orElseThrow().value()).isPositive();
          assertThat(finding.measured().orElseThrow().note()).doesNotContain("EVENTS ARE MISSING");
        });
    assertThat(folder).isEmptyDirectory();
  }
}
