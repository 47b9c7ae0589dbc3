// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import static dev.stele.client.Calls.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.proxy.LinkDirection;
import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Real nodes that enforce permissions, and clients with their own identities and links. */
final class Nodes implements AutoCloseable {
  /** More nodes change nothing for the API, and multiply the CPU time. */
  static final int COUNT = Integer.getInteger("contract.nodes", 1);

  final StoreClient witness;
  private final LocalCluster cluster;

  Nodes() throws InterruptedException {
    cluster = LocalCluster.start(COUNT, Map.of("tls.mode", "require", "cluster.auth", "enforce"));
    witness = builder("witness").endpoints(cluster.endpoints()).build();
    cluster.client("nothing", List.of("read desired/nothing"));
    await(witness.facts().declare(Run.COUNTER, KindPolicy.json()));
  }

  private StoreClientBuilder builder(String identity) throws InterruptedException {
    TlsFiles files = cluster.admin(identity);
    return StoreClient.builder()
        .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
        .connectTimeout(Duration.ofSeconds(30))
        .requestTimeout(Duration.ofSeconds(30));
  }

  Path directory() {
    return cluster.directory();
  }

  Client client(String identity) throws IOException, InterruptedException {
    return new Client(identity);
  }

  @Override
  public void close() {
    witness.close();
    cluster.close();
  }

  /** A client whose faults affect no other. */
  final class Client implements AutoCloseable {
    final StoreClient store;
    private final String identity;
    private final List<TcpProxy> proxies = new ArrayList<>();
    private final LinkDirection link = new LinkDirection();
    private volatile boolean reachable = true;

    private Client(String identity) throws IOException, InterruptedException {
      this.identity = identity;
      for (String endpoint : cluster.endpoints()) {
        InetSocketAddress node = TcpProxy.Route.to(endpoint).server();
        // The proxy drops a connection whose route is unresolved.
        InetSocketAddress none = InetSocketAddress.createUnresolved("localhost", node.getPort());
        proxies.add(new TcpProxy(() -> new TcpProxy.Route(reachable ? node : none, link, link)));
      }
      store =
          builder(identity)
              .endpoints(proxies.stream().map(TcpProxy::address).toList())
              .discovery(false)
              .build();
    }

    String endpoint() {
      return proxies.get(0).address();
    }

    void slowDown() {
      link.shape(1_000_000, Duration.ofMillis(75));
    }

    /** The nodes keep running, so they expire this client's leases. */
    void setReachable(boolean on) {
      reachable = on;
      if (!on) {
        proxies.forEach(TcpProxy::disconnect);
      }
    }

    void setPermitted(boolean on) {
      String role = on ? "role admin" : "role nothing";
      witness
          .facts()
          .update(
              Keys.json("stele-auth/grant/" + identity),
              grant -> grant.orElseThrow().replaceAll("role \\w+", role))
          .join();
    }

    @Override
    public void close() {
      store.close();
      proxies.forEach(TcpProxy::close);
    }
  }
}
