// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.Durations;
import java.time.Duration;
import java.util.Locale;

/**
 * The progress of a run.
 *
 * @param remaining of this phase
 * @param operations successes since the last report
 * @param failures since the measuring began
 */
public record Progress(boolean warmup, Duration remaining, long operations, long failures) {
  String text() {
    String left = Durations.show(remaining) + " left";
    return warmup
        ? "warming up, " + left
        : String.format(
            Locale.ROOT, "%,d operations/s, %,d failures, %s", operations, failures, left);
  }
}
