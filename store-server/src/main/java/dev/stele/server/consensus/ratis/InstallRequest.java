// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.NodeAddress;
import java.util.List;

/**
 * A leader's notification that this node is too far behind.
 *
 * @param index the last entry that the leader has purged; the snapshot must include it
 * @param leader the sender
 * @param nodes the cluster's members according to the leader; empty if it sent none
 */
public record InstallRequest(long index, String leader, List<NodeAddress> nodes) {
  public InstallRequest {
    nodes = List.copyOf(nodes);
  }
}
