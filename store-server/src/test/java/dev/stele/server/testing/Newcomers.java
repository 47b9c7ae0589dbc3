// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import java.util.HashMap;
import java.util.Map;

/** Starts new nodes whose Raft address in the cluster is not the one on which they listen. */
final class Newcomers {
  private Newcomers() {}

  static StoreServer start(
      LocalCluster cluster, String id, int raftPort, String raft, Map<String, String> settings) {
    String api = "127.0.0.1:" + FreePorts.find();
    Map<String, String> all = new HashMap<>(settings);
    all.put("node.id", id);
    all.put("node.data-dir", cluster.directory().resolve(id).toString());
    all.put("cluster.join", "true");
    all.put("cluster.secret", cluster.node(0).config().cluster().secret());
    all.put("cluster.nodes", id + "=" + api + "/" + raft);
    all.put("api.listen", api);
    all.put("raft.listen", "127.0.0.1:" + raftPort);
    all.put("http.listen", "127.0.0.1:" + FreePorts.find());
    all.put("raft.min-free-space", "0B");
    all.put("storage.reserve", "0B");
    return StoreServer.start(StoreConfig.of(all), StoreServer.Options.embedded());
  }
}
