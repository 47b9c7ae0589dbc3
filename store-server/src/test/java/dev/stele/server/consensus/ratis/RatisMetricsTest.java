// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.metrics.MetricRegistryInfo;
import org.apache.ratis.metrics.RatisMetricRegistry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class RatisMetricsTest {
  private static final String MEMBER = "n0@group-of-two-clusters";

  @Test
  void nodesWithOneNameSeeOnlyTheirOwnLogs() {
    ThreadGroup firstThreads = new ThreadGroup("first");
    LogActivity first = new LogActivity();
    LogActivity second = new LogActivity();
    RatisMetricRegistry registry =
        new RatisMetrics().create(new MetricRegistryInfo(MEMBER, "ratis", "log_worker", ""));
    try {
      run(firstThreads, () -> RatisMetrics.bind(MEMBER, new SimpleMeterRegistry(), first));
      run(
          new ThreadGroup("second"),
          () -> RatisMetrics.bind(MEMBER, new SimpleMeterRegistry(), second));

      run(firstThreads, () -> registry.timer("writelogExecutionTime").time());

      assertThat(first.task()).isNotEqualTo(LogActivity.IDLE);
      assertThat(second.task()).isEqualTo(LogActivity.IDLE);
    } finally {
      RatisMetrics.unbind(MEMBER, first);
      RatisMetrics.unbind(MEMBER, second);
    }
  }

  private static void run(ThreadGroup group, Runnable step) {
    CompletableFuture.runAsync(step, task -> new Thread(group, task).start()).join();
  }
}
