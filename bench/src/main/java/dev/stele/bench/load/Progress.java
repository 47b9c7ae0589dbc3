// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.time.Duration;

/**
 * The progress of a run.
 *
 * @param remaining of this phase
 * @param operations successes since the last report
 * @param failures since the measuring began
 */
public record Progress(boolean warmup, Duration remaining, long operations, long failures) {}
