// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.util.DoubleSummaryStatistics;
import java.util.Locale;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/**
 * One contender's median as a multiple of a peer's, and whether the difference exceeds the noise.
 */
record Ratio(double value, Verdict verdict) {
  /** Results on one machine drift by about this factor, even where a few rounds agree. */
  private static final double NOISE = 1.2;

  private static final int MIN_ROUNDS = 3;

  /** The outcome of one run. {@code .ci/record} publishes it only if a second run agrees. */
  enum Verdict {
    AHEAD,
    BEHIND,
    WITHIN_NOISE,
    TOO_FEW_ROUNDS;

    String text() {
      return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  /**
   * A difference counts only if both have enough rounds, the ranges of their rounds do not overlap,
   * and the medians differ by more than {@link #NOISE}.
   *
   * @return empty unless both have the figure
   */
  static Optional<Ratio> of(
      Cell ours, Cell theirs, ToDoubleFunction<Measured> figure, boolean higherIsBetter) {
    if (ours.rounds().isEmpty()
        || theirs.rounds().isEmpty()
        || ours.median(figure) == 0
        || theirs.median(figure) == 0) {
      return Optional.empty();
    }
    double value = ours.median(figure) / theirs.median(figure);
    DoubleSummaryStatistics own = ours.range(figure);
    DoubleSummaryStatistics other = theirs.range(figure);
    boolean higher = value > NOISE && own.getMin() > other.getMax();
    boolean lower = value < 1 / NOISE && own.getMax() < other.getMin();
    Verdict verdict;
    if (Math.min(own.getCount(), other.getCount()) < MIN_ROUNDS) {
      verdict = Verdict.TOO_FEW_ROUNDS;
    } else if (higher || lower) {
      verdict = higher == higherIsBetter ? Verdict.AHEAD : Verdict.BEHIND;
    } else {
      verdict = Verdict.WITHIN_NOISE;
    }
    return Optional.of(new Ratio(value, verdict));
  }

  String times() {
    return String.format(Locale.ROOT, "%.2f×", value);
  }

  String text() {
    return times() + " " + verdict.text();
  }
}
