// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.internal.transport.DiscoveredNodes;
import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Fetches the node addresses when a response shows that they have changed. At most one lookup is in
 * flight, and it is delayed because a client that makes a single request does not need the result.
 */
public final class NodeDiscovery {
  private static final long ASK_AFTER_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final RpcCall<HelloRequest, HelloResponse, HelloResponse> HELLO =
      RpcMethod.hello(Route.ANY);

  private final RpcClient rpcClient;
  private final DiscoveredNodes nodes;
  private final AtomicBoolean asking = new AtomicBoolean();

  private NodeDiscovery(RpcClient rpcClient, DiscoveredNodes nodes) {
    this.rpcClient = rpcClient;
    this.nodes = nodes;
  }

  /** Updates {@code nodes} from now on, until the client is closed. */
  public static void start(RpcClient rpcClient, DiscoveredNodes nodes) {
    NodeDiscovery discovery = new NodeDiscovery(rpcClient, nodes);
    rpcClient.epochs().onOtherNodes(hash -> discovery.changed());
  }

  private void changed() {
    if (!asking.get() && asking.compareAndSet(false, true)) {
      nodes.lookupBegan();
      rpcClient.scheduler().schedule(ASK_AFTER_NANOS, this::ask);
    }
  }

  private void ask() {
    CompletableFuture<Void> unused =
        rpcClient
            .call(HELLO)
            .handle((hello, failure) -> {
              if (failure == null) {
                nodes.learn(hello.getEndpointsList());
                rpcClient.epochs().nodesAre(hello.getHeader().getNodesHash());
              }
              nodes.lookupEnded();
              // After a failure, the next response to any request triggers another lookup.
              asking.set(false);
              return null;
            });
  }
}
