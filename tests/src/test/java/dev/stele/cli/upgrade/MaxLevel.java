// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.upgrade;

import dev.stele.server.boot.config.StoreConfig;
import java.util.function.UnaryOperator;

/** Changes {@code node.max-feature-level} for a restart. */
public final class MaxLevel {
  public static final UnaryOperator<StoreConfig> NONE = of(0);

  private MaxLevel() {}

  public static UnaryOperator<StoreConfig> of(int level) {
    return old ->
        new StoreConfig(
            old.cluster(),
            new StoreConfig.Node(
                old.node().id(),
                old.node().dataDir(),
                old.node().stopTimeout(),
                level,
                old.node().leaderPriority(),
                old.node().maxHeapBytes()),
            old.api(),
            old.raft(),
            old.http(),
            old.tls(),
            old.storage(),
            old.compaction(),
            old.members(),
            old.auth(),
            old.log(),
            old.etcd(),
            old.web(),
            old.trace(),
            old.relay());
  }
}
