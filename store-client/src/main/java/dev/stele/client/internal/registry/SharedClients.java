// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.registry;

import dev.stele.client.StoreClient;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/** Shares one client among all gRPC channels with the same list of endpoints. Thread-safe. */
final class SharedClients {
  private static final String CLOSER = "stele-client-resolver-close";

  private final Function<String, StoreClient> connect;
  private final Map<String, Shared> stores = new HashMap<>();

  /** A client and the number of its users. */
  private static final class Shared {
    final StoreClient store;
    int users;

    Shared(StoreClient store) {
      this.store = store;
    }
  }

  SharedClients(Function<String, StoreClient> connect) {
    this.connect = connect;
  }

  /**
   * Returns the shared client for these endpoints. The caller must release it after use.
   *
   * @throws IllegalArgumentException if an endpoint is invalid
   */
  synchronized StoreClient take(String endpoints) {
    Shared shared = stores.computeIfAbsent(endpoints, list -> new Shared(connect.apply(list)));
    shared.users++;
    return shared.store;
  }

  /** Releases a client. The last release closes it asynchronously. */
  synchronized void giveBack(String endpoints) {
    Shared shared = stores.get(endpoints);
    if (shared == null) {
      throw new IllegalStateException("no shared client exists for " + endpoints);
    }
    shared.users--;
    if (shared.users == 0) {
      stores.remove(endpoints);
      // Closing waits for the client's threads, and the caller must not wait.
      Thread closer = new Thread(shared.store::close, CLOSER);
      closer.setDaemon(true);
      closer.start();
    }
  }
}
