// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import java.util.Optional;

/** Answers peers that may have changed their addresses. Any thread; no method blocks. */
public interface Moves {
  /** The addresses in this node's own settings. */
  NodeAddress configured();

  /** The cluster id of this node's log; empty if it has none yet. */
  String clusterId();

  Witness witness();

  /**
   * A member runs at other addresses than its log has. The leader checks and records them.
   *
   * @param edited whether the member's own settings have changed, so that those of its peers may be
   *     outdated
   */
  void announced(NodeAddress node, boolean edited);

  /**
   * A process without data runs as a member at these addresses. If the cluster has others, the
   * leader checks them and repairs the member there.
   *
   * @return empty unless this node leads and has other addresses. Otherwise the last obstacle, or
   *     an empty string if there was none
   */
  Optional<String> claimed(NodeAddress node);
}
