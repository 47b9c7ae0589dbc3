// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.registry;

import dev.stele.client.StoreClient;
import dev.stele.client.internal.registry.StoreTarget.Store;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * Shares one client among all gRPC channels with the same endpoints and credentials. Thread-safe.
 */
final class SharedClients {
  private static final String CLOSER = "stele-client-resolver-close";

  private final Function<Store, StoreClient> connect;
  private final Map<Store, Shared> stores = new HashMap<>();

  /** A client and the number of its users. */
  private static final class Shared {
    final StoreClient store;
    int users;

    Shared(StoreClient store) {
      this.store = store;
    }
  }

  SharedClients(Function<Store, StoreClient> connect) {
    this.connect = connect;
  }

  /**
   * Returns the shared client for this store. The caller must release it after use.
   *
   * @throws IllegalArgumentException if an endpoint or a file is invalid
   */
  synchronized StoreClient take(Store address) {
    Shared shared = stores.computeIfAbsent(address, key -> new Shared(connect.apply(key)));
    shared.users++;
    return shared.store;
  }

  /** Releases a client. The last release closes it asynchronously. */
  synchronized void giveBack(Store address) {
    Shared shared = stores.get(address);
    if (shared == null) {
      throw new IllegalStateException("no shared client exists for " + address.endpoints());
    }
    shared.users--;
    if (shared.users == 0) {
      stores.remove(address);
      // Closing waits for the client's threads, and the caller must not wait.
      Thread closer = new Thread(shared.store::close, CLOSER);
      closer.setDaemon(true);
      closer.start();
    }
  }
}
