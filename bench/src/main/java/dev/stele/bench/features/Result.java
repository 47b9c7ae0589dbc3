// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import java.util.List;
import java.util.Locale;

/** A job's times at both sizes. */
record Result(String job, Timing small, Timing large) {
  static final double MAX_RATIO = 3;

  /**
   * Linear growth is 1, and quadratic growth 50. The fastest of many small runs avoids the pauses
   * that every large run has, so that linear jobs reach 1.7.
   */
  static final double MAX_GROWTH = 2;

  static final List<String> HEADS =
      List.of(
          "job",
          "small",
          "ms",
          "ratio",
          "large",
          "ms",
          "ratio",
          "growth",
          "verdict",
          "baseline of large");

  double worstRatio() {
    return Math.max(small.ratio(), large.ratio());
  }

  /** The time per item of the large job, divided by that of the small job. */
  double growth() {
    return ((double) large.jobNanos() / large.size()) / ((double) small.jobNanos() / small.size());
  }

  boolean passes() {
    return worstRatio() <= MAX_RATIO && growth() <= MAX_GROWTH;
  }

  List<String> cells() {
    String verdict = passes() ? "ok" : growth() > MAX_GROWTH ? "GROWS" : "SLOW";
    return List.of(
        job,
        "" + small.size(),
        number(small.jobNanos() / 1e6),
        number(small.ratio()),
        "" + large.size(),
        number(large.jobNanos() / 1e6),
        number(large.ratio()),
        number(growth()),
        verdict,
        large.baseline());
  }

  private static String number(double value) {
    return String.format(Locale.ROOT, "%.1f", value);
  }
}
