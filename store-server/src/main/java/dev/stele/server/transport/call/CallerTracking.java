// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.common.CallerHistory;
import dev.stele.server.common.NodeTls;
import dev.stele.server.common.RecentClients;
import dev.stele.server.port.Caller;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import dev.stele.server.request.Source;
import dev.stele.server.transport.Connection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Records plaintext and anonymous clients in the {@link CallerHistory}. A forwarded call is
 * recorded only by the node or relay that received it from the client. Thread-safe.
 */
public final class CallerTracking implements CallCheck {
  private final CallerHistory history;
  private final NodeTls.Mode mode;

  public CallerTracking(ServerContext context) {
    history = context.accesses().history();
    mode = context.tls().mode();
  }

  @Override
  public CompletableFuture<Optional<Failure>> check(InboundCall call) {
    // Securing a cluster begins with a restart, so nothing would use what is recorded without TLS.
    if (mode == NodeTls.Mode.OFF || call.rpc().has(Trait.PLAINTEXT)) {
      return PASSED;
    }
    Source source = call.source();
    Connection connection = call.connection();
    String method = call.rpc().name();
    if (source.peer().isEmpty()) {
      plaintext(connection, source.caller().name(), method);
      if (call.rpc().role() != Role.ANYBODY) {
        anonymous(connection, source.caller(), method);
      }
    } else if (source.relay() != null) {
      plaintext(connection, source.peer().get(), method);
    }
    return PASSED;
  }

  /** Records a request that {@code tls.mode: require} refuses in plaintext. */
  public void plaintext(Connection connection, String caller, String method) {
    if (mode == NodeTls.Mode.ALLOW && !connection.acceptsSecrets()) {
      record(history.plaintext(), connection, caller, method);
    }
  }

  /** Records a request whose permissions are checked. */
  public void anonymous(Connection connection, Caller caller, String method) {
    if (mode != NodeTls.Mode.OFF && caller.kind() == Caller.Kind.ANONYMOUS) {
      record(history.anonymous(), connection, caller.name(), method);
    }
  }

  private static void record(
      RecentClients clients, Connection connection, String caller, String method) {
    if (!clients.called(connection, method)) {
      RecentClients.Client client =
          connection.stats().client(caller, TokenCallers.host(connection.address()));
      connection.onClose(clients.opened(connection, client, method));
    }
  }
}
