// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * A contender's results for a row.
 *
 * @param rounds those with a result
 * @param problem the first reason why a round has no result; empty if all have one
 */
record Cell(List<Measured> rounds, String problem) {
  /** The middle value, or the mean of the two middle values. Requires at least one. */
  static double median(double... values) {
    double[] sorted = Arrays.stream(values).sorted().toArray();
    return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }

  double median(ToDoubleFunction<Measured> figure) {
    return median(rounds.stream().mapToDouble(figure).toArray());
  }

  DoubleSummaryStatistics range(ToDoubleFunction<Measured> figure) {
    return rounds.stream().mapToDouble(figure).summaryStatistics();
  }

  static double p99Millis(Measured round) {
    return round.latency().p99Millis();
  }

  long errors() {
    return rounds.stream().mapToLong(Measured::errors).sum();
  }
}
