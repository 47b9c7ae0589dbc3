// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import java.io.IOException;
import java.util.List;

/** The running nodes of a contender. */
public interface Cluster extends AutoCloseable {
  /** The process ids, by node; 0 for one that does not run. */
  List<Long> pids();

  /** The index of the leader. */
  int leader() throws IOException;

  /**
   * Connects the kind of client of the contender that started the cluster.
   *
   * @param connections number of TCP connections, which its callers share
   */
  Driver connect(int connections) throws IOException;

  /**
   * The connection arguments for {@link dev.stele.bench.compare.system.NewClient}: its name, the
   * endpoints and the leader.
   */
  List<String> newClient() throws IOException;

  /** The stop-the-world GC pauses that the nodes have logged since the previous call. */
  default List<GcPause> newGcPauses() throws IOException {
    return List.of();
  }

  /** Kills node {@code node} with SIGKILL and waits until the process is gone. */
  void kill(int node) throws IOException, InterruptedException;

  /**
   * Restarts the node on its data, and waits until its reads include everything acknowledged before
   * this call. The elapsed time is the row's result.
   */
  void startAgain(int node) throws IOException, InterruptedException;

  /** Stops all processes that it started, and waits for them to exit. */
  @Override
  void close();
}
