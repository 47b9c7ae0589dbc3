// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * The progress of a membership change.
 *
 * @param done false if the change outlasted the request: call the same method again
 * @param waitingFor what the change is waiting for, human-readable; empty when done
 * @param lagEntries the joining node's lag behind the leader, in log entries
 * @param nodes the current membership
 * @param info the node that responded
 */
public record NodeChange(
    boolean done, String waitingFor, long lagEntries, List<ClusterNode> nodes, ResponseInfo info) {
  public NodeChange {
    nodes = List.copyOf(nodes);
  }
}
