// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.DataRestore;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigBuilder;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalLong;

/** Starts a node of this build on a release's data. */
final class ReleasedNode {
  static final Duration TIMEOUT = Duration.ofSeconds(60);

  private ReleasedNode() {}

  /** At other ports than the node had: a cluster may move. */
  static ConfigBuilder config(Path data) {
    return StoreConfig.builder()
        .dataDir(data)
        .ports(FreePorts.findRow(3))
        .set("raft.min-free-space", "0B")
        .set("storage.reserve", "0B");
  }

  static StoreServer start(StoreConfig config) throws InterruptedException {
    StoreServer server = StoreServer.start(config);
    if (!server.awaitReady(TIMEOUT)) {
      server.kill();
      throw new AssertionError("the node is not ready after " + TIMEOUT);
    }
    return server;
  }

  static StoreServer restore(Path backup, StoreConfig config)
      throws IOException, InterruptedException {
    try (SnapshotRestore restore = SnapshotRestore.open(backup, OptionalLong.empty())) {
      assertThat(DataRestore.run(restore, config, bytes -> {}).summary().facts()).isPositive();
    }
    return start(config);
  }
}
