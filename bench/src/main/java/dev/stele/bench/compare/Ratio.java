// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Goal.Mark;
import java.util.Optional;

/**
 * The ratio of Stele's median to a peer's.
 *
 * @param subject which of Stele's contenders
 * @param value Stele's divided by the peer's
 * @param goal its goal, if there is one
 */
public record Ratio(Row row, String subject, String peer, double value, Optional<Goal> goal) {
  /** Whether it reaches its goal, if there is one. */
  public Optional<Mark> mark() {
    return goal.map(set -> set.mark(value));
  }
}
