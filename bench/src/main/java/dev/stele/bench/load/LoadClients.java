// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.client.NodeStatus;
import dev.stele.client.StoreClient;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The clients of a load on a running cluster. */
final class LoadClients {
  /**
   * A new client loads classes for a while, which a load would report as a pause of the cluster.
   */
  private static final int FIRST_REQUESTS = 70;

  private LoadClients() {}

  /**
   * Opens {@code count} clients that are fully initialized, or none.
   *
   * @throws ExecutionException when no node answers
   */
  static List<StoreClient> open(int count, Supplier<StoreClient> opener)
      throws InterruptedException, ExecutionException {
    StoreClient first = opener.get();
    try {
      // Classes that one client has loaded are shared by all.
      for (int request = 0; request < FIRST_REQUESTS; request++) {
        var unused = first.cluster().whoAmI().get();
      }
    } catch (InterruptedException | ExecutionException failure) {
      first.close();
      throw failure;
    }
    return Stream.concat(Stream.of(first), Stream.generate(opener)).limit(count).toList();
  }

  static NodeStatus leader(StoreClient client) throws InterruptedException, ExecutionException {
    return client.cluster().status().get().nodes().stream()
        .filter(node -> node.role() == NodeStatus.Role.LEADER)
        .findFirst()
        .orElseThrow(() -> new ExecutionException(new IllegalStateException("there is no leader")));
  }
}
