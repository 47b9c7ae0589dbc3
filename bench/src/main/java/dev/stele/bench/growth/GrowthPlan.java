// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.load.Ranges;
import java.time.Duration;
import java.util.List;

/**
 * The settings of a run.
 *
 * @param facts fact counts for a three-node cluster, ascending; may be empty
 * @param nodes cluster sizes, each with {@link #BASE_FACTS} facts; may be empty
 * @param watchers watcher counts for a three-node cluster with {@link #BASE_FACTS} facts; may be
 *     empty
 * @param warmup load before the first measurement on each cluster
 * @param measured duration of each measurement
 */
public record GrowthPlan(
    List<Integer> facts,
    List<Integer> nodes,
    List<Integer> watchers,
    Duration warmup,
    Duration measured) {
  /** The number of facts if it does not vary. */
  public static final int BASE_FACTS = 10_000;

  /** The maximum number of facts: keys have six digits. */
  public static final int FACTS_MAX = 1_000_000;

  public static final int NODES_MAX = 9;

  public static final int WATCHERS_MAX = 20_000;

  /** Checks the ranges; the exception message is shown to the user. */
  public GrowthPlan {
    facts = facts.stream().sorted().distinct().toList();
    nodes = List.copyOf(nodes);
    watchers = List.copyOf(watchers);
    facts.forEach(each -> Ranges.within("facts", each, BASE_FACTS, FACTS_MAX));
    nodes.forEach(each -> Ranges.within("nodes", each, 1, NODES_MAX));
    watchers.forEach(each -> Ranges.within("watchers", each, 1, WATCHERS_MAX));
    Ranges.durations(warmup, measured);
    if (facts.isEmpty() && nodes.isEmpty() && watchers.isEmpty()) {
      throw new IllegalArgumentException("no measurement is selected");
    }
  }
}
