// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.NodeAddress;
import java.util.List;

/**
 * What a leader says to a node that is too far behind.
 *
 * @param index of the last entry that the leader's log no longer has: a copied state must include
 *     it
 * @param leader who says so
 * @param nodes whom the leader knows to belong to the cluster; empty when it did not say
 */
public record InstallRequest(long index, String leader, List<NodeAddress> nodes) {
  public InstallRequest {
    nodes = List.copyOf(nodes);
  }
}
