// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.server.boot.config.ConfigBuilder;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.FreePorts;
import java.util.List;
import java.util.stream.Collectors;

/** Configurations for the nodes of a {@code LocalCluster} at other addresses. */
final class MovedConfigs {
  private MovedConfigs() {}

  static NodeAddress elsewhere(int node) {
    return new NodeAddress(
        "n" + node, "127.0.0.1:" + FreePorts.find(), "127.0.0.1:" + FreePorts.find());
  }

  /** The settings of the same node, with these {@code cluster.nodes}. */
  static ConfigBuilder listing(StoreConfig old, List<NodeAddress> nodes) {
    NodeAddress own =
        nodes.stream().filter(node -> node.id().equals(old.node().id())).findAny().orElseThrow();
    ConfigBuilder config =
        StoreConfig.builder()
            .dataDir(old.node().dataDir())
            .set("node.id", own.id())
            .set("node.max-feature-level", Integer.toString(old.node().maxFeatureLevel()))
            .set("node.stop-timeout", "5s")
            .set("cluster.secret", old.cluster().secret())
            .set(
                "cluster.nodes",
                nodes.stream()
                    .map(it -> it.id() + "=" + it.api() + "/" + it.raft())
                    .collect(Collectors.joining(",")))
            .set("api.listen", own.api())
            .set("raft.listen", own.raft())
            .set("http.listen", "127.0.0.1:" + FreePorts.find())
            .set("raft.election-timeout-min", "1s")
            .set("raft.election-timeout-max", "2s")
            .set("raft.min-free-space", "0B")
            .set("storage.reserve", "0B")
            .set("storage.block-cache", "8MiB");
    return old.tls().cert().isEmpty()
        ? config
        : config
            .set("tls.mode", "require")
            .set("tls.cert", old.tls().cert())
            .set("tls.key", old.tls().key())
            .set("tls.ca", old.tls().ca());
  }
}
