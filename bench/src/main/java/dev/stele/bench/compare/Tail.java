// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Goal.Mark;

/**
 * Stele's p99 and a peer's. The goal is that Stele's is not higher.
 *
 * @param subject which of Stele's contenders
 * @param oursMillis above 0, like {@code theirsMillis}
 */
public record Tail(Row row, String subject, String peer, double oursMillis, double theirsMillis) {
  /** Stele's divided by the peer's. */
  public double ratio() {
    return oursMillis / theirsMillis;
  }

  /** Whether it reaches the goal. */
  public Mark mark() {
    return oursMillis <= theirsMillis ? Mark.REACHED : Mark.SHORT;
  }
}
