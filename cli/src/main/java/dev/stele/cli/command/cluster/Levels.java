// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeStatus;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Whether the feature level can rise.
 *
 * @param level the store's current level
 * @param nodes of the cluster, and its relays
 */
record Levels(int level, List<NodeStatus> nodes) {
  static Levels of(ClusterStatus status) {
    return new Levels(
        status.featureLevel(),
        Stream.concat(status.nodes().stream(), status.relays().stream()).toList());
  }

  int next() {
    return level + 1;
  }

  /** Whether any node supports the next level; until then there is nothing to raise. */
  boolean anyKnowsNext() {
    return level > 0 && nodes.stream().anyMatch(node -> node.maxFeatureLevel() > level);
  }

  /** The nodes that do not support the next level, or do not respond. */
  List<NodeStatus> holdingBack() {
    return nodes.stream().filter(node -> node.maxFeatureLevel() <= level).toList();
  }

  /** Why the leader does not raise the level. */
  Optional<String> cause() {
    return nodes.stream()
        .flatMap(node -> node.alarms().stream())
        .filter(alarm -> alarm.name().equals("FEATURE_LEVEL"))
        .map(NodeStatus.Alarm::detail)
        .findFirst();
  }

  /** The nodes may also be held back together, which only the leader's alarm shows. */
  boolean isHighest() {
    return level > 0 && !anyKnowsNext() && cause().isEmpty();
  }

  boolean canBeRaised() {
    return anyKnowsNext() && holdingBack().isEmpty();
  }
}
