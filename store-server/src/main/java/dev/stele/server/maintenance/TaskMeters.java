// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.concurrent.TimeUnit;

/** Metrics of one task. Thread-safe. */
final class TaskMeters {
  private final Timer steps;
  private final Counter done;
  private final Counter refused;
  private final Counter failed;

  /**
   * @param task the name of the task
   */
  TaskMeters(MeterRegistry meters, String task) {
    steps =
        Timer.builder("stele.janitor.steps")
            .description("Duration of background maintenance steps on the leader")
            .tag("task", task)
            .register(meters);
    done = items(meters, task, "done");
    refused = items(meters, task, "refused");
    failed = items(meters, task, "failed");
  }

  private static Counter items(MeterRegistry meters, String task, String outcome) {
    return Counter.builder("stele.janitor.items")
        .description("Background maintenance commands proposed by the leader")
        .tag("task", task)
        .tag("outcome", outcome)
        .register(meters);
  }

  /** Records the duration of a step, without the time that its commands take. */
  void stepped(long nanos) {
    steps.record(nanos, TimeUnit.NANOSECONDS);
  }

  /** Counts items that were done. */
  void done(long items) {
    done.increment((double) items);
  }

  /** Counts items for which the command was refused, for instance because they had changed. */
  void refused(long items) {
    refused.increment((double) items);
  }

  /** Counts items whose command failed or has an unknown outcome, and items that can't be read. */
  void failed(long items) {
    failed.increment((double) items);
  }
}
