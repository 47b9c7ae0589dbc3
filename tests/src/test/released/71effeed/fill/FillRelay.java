// SPDX-License-Identifier: Apache-2.0
package fill;

import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Path;
import java.util.Map;

/**
 * Leaves the data directories of a relay, and of the node that it followed and is now behind. The
 * argument is a directory that receives {@code node} and {@code relay}.
 */
final class FillRelay {
  private static final String SECRET = "the-secret-of-the-fixture";

  private FillRelay() {}

  public static void main(String[] arguments) throws Exception {
    Path root = Path.of(arguments[0]);
    StoreServer node =
        FillStore.started(
            StoreConfig.builder()
                .dataDir(root.resolve("node"))
                .ports(FreePorts.findRow(3))
                .set("cluster.secret", SECRET)
                .set("raft.segment-size", "1MiB")
                .build());
    StoreClient store = FillStore.connect(node);
    store.facts().put(Keys.desired("in-snapshot"), DesiredState.replicas(1)).join();
    try (StoreServer relay = FillStore.started(relay(root.resolve("relay"), node));
        StoreClient relayed = FillStore.connect(relay)) {
      relayed.facts().put(Keys.desired("followed"), DesiredState.replicas(2)).join();
      relayed.facts().get(Keys.desired("followed"), ReadMode.linearizable()).join();
    }
    store.facts().put(Keys.desired("missed"), DesiredState.replicas(3)).join();
    // As kill -9 does.
    Runtime.getRuntime().halt(0);
  }

  static StoreConfig relay(Path data, StoreServer node) {
    return StoreConfig.of(
        Map.of(
            "node.id", "r0",
            "node.data-dir", data.toString(),
            "relay.upstreams", node.apiAddress().toString(),
            "cluster.secret", node.config().cluster().secret(),
            "api.listen", "127.0.0.1:" + FreePorts.find(),
            "http.listen", "127.0.0.1:" + FreePorts.find(),
            "raft.min-free-space", "0B",
            "storage.reserve", "0B"));
  }
}
