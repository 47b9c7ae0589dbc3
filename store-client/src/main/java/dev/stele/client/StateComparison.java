// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.OptionalLong;

/**
 * The states of all nodes at one Raft index, which must be equal.
 *
 * @param appliedIndex the index at which the states were compared
 * @param equal whether every node responded with the same hash
 * @param nodes one for each configured node
 * @param info the node that responded
 */
public record StateComparison(
    long appliedIndex, boolean equal, List<NodeHash> nodes, ResponseInfo info) {
  public StateComparison {
    nodes = List.copyOf(nodes);
  }

  /** Whether every node responded. */
  public boolean complete() {
    return nodes.stream().allMatch(node -> node.hash().isPresent());
  }

  /**
   * The state of one node.
   *
   * @param id the node's id
   * @param appliedIndex the index of the comparison; 0 if the node did not respond
   * @param revision the revision of its state
   * @param hash the hash of its replicated state; empty if it did not respond
   * @param detail why it did not respond, human-readable
   */
  public record NodeHash(
      String id, long appliedIndex, long revision, OptionalLong hash, String detail) {}
}
