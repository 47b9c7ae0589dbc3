// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.ConnectionStatus;
import dev.stele.client.ConnectionStatus.State;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.ResponseHeader;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Finds out whether a client can use its cluster, with a request that needs no permission. */
public final class ConnectionCheck {
  private ConnectionCheck() {}

  /** Runs a check. The future never fails. */
  public static CompletableFuture<ConnectionStatus> run(RpcClient client) {
    return run(client, client.endpoints().size() - 1);
  }

  private static CompletableFuture<ConnectionStatus> run(RpcClient client, int otherNodes) {
    EndpointConnection asked =
        client.endpoints().pick(Route.LEADER, null, client.scheduler().nanoTime());
    return client
        .call(RpcMethod.hello(Route.LEADER))
        .handle((hello, failure) -> failure == null ? of(hello.getHeader()) : of(client, failure))
        .thenCompose(status -> {
          if (status.state() != State.NO_LEADER || otherNodes == 0) {
            return ClientFuture.completed(status);
          }
          // This node may be the only one that is cut off.
          asked.failed(client.scheduler().nanoTime());
          return run(client, otherNodes - 1);
        });
  }

  private static ConnectionStatus of(ResponseHeader header) {
    Optional<String> node = Optional.of(header.getMember());
    return header.getLeader().isEmpty()
        ? new ConnectionStatus(
            State.NO_LEADER,
            node,
            Optional.empty(),
            Optional.of("node " + header.getMember() + " knows no leader"))
        : new ConnectionStatus(
            State.CONNECTED, node, Optional.of(header.getLeader()), Optional.empty());
  }

  private static ConnectionStatus of(RpcClient client, Throwable failure) {
    State state = State.REFUSED;
    if (client.isClosed()) {
      state = State.CLOSED;
    } else if (failure instanceof UnavailableException
        || failure instanceof OutcomeUnknownException) {
      state = State.UNREACHABLE;
    }
    return new ConnectionStatus(
        state, Optional.empty(), Optional.empty(), Optional.ofNullable(failure.getMessage()));
  }
}
