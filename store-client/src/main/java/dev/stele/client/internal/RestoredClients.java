// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.StoreClient;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.proto.v1.RequestHeader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * The clients through which kept members register after a restore. The application's client cannot
 * do that: its requests and controllers must stay stopped until the application has dropped its
 * state and called {@link StoreClient#forgetEpoch}. Thread-safe.
 */
final class RestoredClients implements AutoCloseable {
  private final EpochTracker application;
  private final Supplier<DefaultStoreClient> open;

  /** By cluster id. There are several only if the application has moved to another cluster. */
  private final Map<String, DefaultStoreClient> clients = new HashMap<>();

  private boolean closed;

  RestoredClients(EpochTracker application, Supplier<DefaultStoreClient> open) {
    this.application = application;
    this.open = open;
  }

  /** Returns a client that accepts a later epoch of the application's cluster, and no other. */
  synchronized StoreClient get() {
    if (closed) {
      throw new IllegalStateException("the client is closed");
    }
    RequestHeader known = application.known().last().header();
    DefaultStoreClient client = clients.get(known.getClusterId());
    if (client == null) {
      client = open.get();
      client.epochs().expect(known.getClusterId(), known.getEpoch());
      clients.put(known.getClusterId(), client);
    }
    // This has no effect on an epoch that no node has contradicted.
    client.epochs().forget();
    return client;
  }

  @Override
  public void close() {
    List<DefaultStoreClient> all;
    synchronized (this) {
      closed = true;
      all = List.copyOf(clients.values());
    }
    all.forEach(DefaultStoreClient::close);
  }
}
