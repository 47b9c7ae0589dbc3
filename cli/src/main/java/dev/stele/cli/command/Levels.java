// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeStatus;
import java.util.List;

/**
 * How far the feature level is from its next step.
 *
 * @param level by which the store runs
 * @param nodes of the cluster
 */
record Levels(int level, List<NodeStatus> nodes) {
  static Levels of(ClusterStatus status) {
    return new Levels(status.featureLevel(), status.nodes());
  }

  int next() {
    return level + 1;
  }

  /** Whether any node knows the rules of the next level: before that there is nothing to raise. */
  boolean anyKnowsNext() {
    return level > 0 && nodes.stream().anyMatch(node -> node.maxFeatureLevel() > level);
  }

  /** The nodes that do not know them, or do not answer. */
  List<NodeStatus> holdingBack() {
    return nodes.stream().filter(node -> node.maxFeatureLevel() <= level).toList();
  }

  boolean canBeRaised() {
    return anyKnowsNext() && holdingBack().isEmpty();
  }
}
