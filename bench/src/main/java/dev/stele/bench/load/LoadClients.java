// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.client.StoreClient;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Opens clients that are fully initialized. After its first requests a client loads Netty, which
 * stalls it for a second or more. A load would report that as a pause of the cluster.
 */
final class LoadClients {
  /** More than the 64 that a client makes before it must have loaded Netty. */
  private static final int FIRST_REQUESTS = 70;

  private LoadClients() {}

  /**
   * Opens {@code count} clients, or none.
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
}
