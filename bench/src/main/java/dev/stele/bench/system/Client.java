// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.SteleDriver;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

public enum Client {
  LIBRARY(
      "Stele's Java client with its default settings, one for each connection; it pipelines"
          + " concurrent calls. Leases are renewed over raw gRPC"),
  GRPC("raw gRPC (grpc-java, direct executor), one unary call per operation, without sessions"),
  ETCD(
      "etcd's protocol over raw gRPC (grpc-java, direct executor), one unary call per operation. A"
          + " claim is a range and a transaction, retried on conflict"),

  CURATOR("Curator with its default settings, and InterProcessMutex");

  private final String description;

  Client(String description) {
    this.description = description;
  }

  public String description() {
    return description;
  }

  /**
   * Connects to a cluster.
   *
   * @param node receives the calls
   * @param pinned whether Stele's client must stay there, instead of discovering the leader
   * @param leader finds the leader after a node has failed; may block
   */
  Driver connect(
      Endpoints endpoints, int connections, int node, boolean pinned, Callable<Integer> leader) {
    Channels channels = new Channels(endpoints, connections, node, leader);
    return switch (this) {
      case CURATOR ->
          throw new IllegalArgumentException("Curator runs only in an application's JVM");
      case GRPC -> new SteleRpcDriver(channels);
      case ETCD -> new EtcdDriver(channels);
      case LIBRARY -> {
        StoreClientBuilder client = endpoints.client();
        if (pinned) {
          client.endpoints(endpoints.addresses().get(node)).discovery(false);
        }
        yield new LibraryDriver(
            Stream.generate(client::build).limit(connections).toList(), new SteleLeases(channels));
      }
    };
  }

  /** Uses the client library, except for leases. */
  private static final class LibraryDriver extends SteleDriver implements SteleLeases.LeaseDriver {
    private final SteleLeases leases;

    LibraryDriver(List<StoreClient> clients, SteleLeases leases) {
      super(clients, SteleRpcDriver.PREFIX);
      this.leases = leases;
    }

    @Override
    public SteleLeases leases() {
      return leases;
    }

    @Override
    public void close() {
      leases.close();
      super.close();
    }
  }
}
