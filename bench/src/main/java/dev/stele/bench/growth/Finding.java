// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import java.util.Optional;

/**
 * One figure, or why there is none.
 *
 * @param nodes of the cluster
 * @param facts in it
 * @param watchers 0 without watchers
 * @param figure empty when there is none
 * @param problem why not; empty when there is
 */
public record Finding(
    Measure what, int nodes, int facts, int watchers, Optional<Figure> figure, String problem) {
  /**
   * A figure.
   *
   * @param value in {@link Measure#unit}
   * @param p50Millis of latencies, of watches the delay; 0 where none is timed
   * @param p99Millis the same
   * @param note a remark; may be empty
   */
  public record Figure(double value, double p50Millis, double p99Millis, String note) {}
}
