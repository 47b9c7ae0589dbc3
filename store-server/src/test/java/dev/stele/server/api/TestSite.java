// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.server.api.etcd.EtcdGateway;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.http.Route;
import dev.stele.server.transport.http.Routes;
import dev.stele.server.transport.http.Site;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** A listener like the etcd listener, for the native services. */
final class TestSite {
  private TestSite() {}

  static int open(TestNode node) throws IOException {
    return open(node, node.server().rpcs());
  }

  /** Serves {@code rpcs} by gRPC, and by JSON at /get, /put and /watch. */
  static int open(TestNode node, List<Rpc> rpcs) throws IOException {
    Site etcd =
        EtcdGateway.site(
            List.of(),
            node.context,
            Optional::empty,
            node.server().etcdHealth(),
            true,
            List.of(),
            List.of(),
            Runnable::run);
    Routes routes =
        etcd.routes()
            .post("/get", new Route.Rpc(FactsGrpc.getGetMethod()))
            .post("/put", new Route.Rpc(FactsGrpc.getPutMethod()))
            .post("/watch", new Route.Rpc(WatchGrpc.getWatchMethod()));
    return node.server().listen(new Site(rpcs, true, routes, etcd.dialect()));
  }
}
