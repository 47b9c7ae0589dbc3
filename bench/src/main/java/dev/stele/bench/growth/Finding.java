// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import java.util.Optional;

/**
 * One result, or why there is none.
 *
 * @param nodes in the cluster
 * @param facts in the cluster
 * @param watchers 0 without watchers
 * @param figure empty if there is no result
 * @param problem why there is no result; empty if there is one
 */
public record Finding(
    Measure what, int nodes, int facts, int watchers, Optional<Figure> figure, String problem) {
  /**
   * A result.
   *
   * @param value in {@link Measure#unit}
   * @param p50Millis latency, or delivery delay for watches; 0 if not timed
   * @param p99Millis likewise
   * @param note a remark; may be empty
   */
  public record Figure(double value, double p50Millis, double p99Millis, String note) {}
}
