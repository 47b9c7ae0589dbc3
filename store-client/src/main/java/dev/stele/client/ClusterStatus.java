// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * The status of the cluster as one node sees it.
 *
 * @param floor the compaction revision: the oldest revision that can be read
 * @param featureLevel the current feature level, from 1; 0 while the cluster is forming
 * @param nodes one for each configured node
 * @param permissions whether the store has facts of kind {@code stele-auth}: permissions, or
 *     records such as the denial of a removed node
 * @param info the node that responded, with cluster id, epoch, leader, term and revision
 * @param relays the relays that the leader lists, with the role {@code LEARNER}
 */
public record ClusterStatus(
    long floor,
    int featureLevel,
    List<NodeStatus> nodes,
    boolean permissions,
    ResponseInfo info,
    List<NodeStatus> relays) {
  public ClusterStatus {
    nodes = List.copyOf(nodes);
    relays = List.copyOf(relays);
  }

  /** Whether a relay gave this response to {@link Cluster#localStatus}. */
  public boolean isOfRelay() {
    return nodes.isEmpty() && !relays.isEmpty();
  }
}
