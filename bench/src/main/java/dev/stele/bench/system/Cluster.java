// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.bench.load.Driver;
import java.io.IOException;
import java.util.List;

/** Running nodes. */
public interface Cluster extends AutoCloseable {
  /** The process ids, by node and then by relay; 0 for one that does not run. */
  List<Long> pids();

  /** Waits for a leader, and returns its index. */
  int leader() throws IOException;

  /** The index of a follower; of the only node if there is just one. */
  default int follower() throws IOException {
    return (leader() + 1) % pids().size();
  }

  /** Where this kind of client reaches the nodes. */
  Endpoints endpoints(Client client);

  /** The same for a client that chooses TLS, with {@link Security#OPTIONAL_TLS}. */
  default Endpoints tlsEndpoints(Client client) {
    return endpoints(client);
  }

  /**
   * Connects a client.
   *
   * @param connections the number of TCP connections, which its callers share
   * @param follower whether its calls go to a follower instead of the leader
   */
  default Driver connect(Client client, int connections, boolean follower) throws IOException {
    return client.connect(
        endpoints(client), connections, follower ? follower() : leader(), follower, this::leader);
  }

  /** The stop-the-world GC pauses that the nodes have logged since the previous call. */
  List<GcPause> newGcPauses() throws IOException;

  /** Kills a node with SIGKILL, and waits for its exit. */
  void kill(int node);

  /**
   * Restarts a node on its data, and waits until its reads include everything acknowledged before
   * this call.
   */
  void restart(int node) throws IOException;

  /** Kills all nodes. */
  @Override
  void close();
}
