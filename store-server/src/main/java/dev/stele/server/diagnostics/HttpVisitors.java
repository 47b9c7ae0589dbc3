// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.server.port.Caller;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.TlsAcceptor;
import dev.stele.server.transport.TrustedHosts;
import dev.stele.server.transport.call.TokenCallers;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsContext.Peer;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Finds out who asks for a page.
 *
 * @param tls certificates for HTTPS; empty for HTTP
 */
record HttpVisitors(
    Optional<TlsContext> tls, TokenCallers tokens, TrustedHosts hosts, Ticker ticker)
    implements Visitor.Finder {
  /** How long it may take to find out whether there is such a token. */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  @Override
  public CompletableFuture<Visitor> find(
      Channel channel, @Nullable String token, @Nullable String host) {
    boolean isLocal =
        channel.remoteAddress() instanceof InetSocketAddress address
            && address.getAddress().isLoopbackAddress()
            && (host == null || tls.isPresent() || hosts.accepts(host));
    if (token == null || !tokens.areKnown()) {
      return CompletableFuture.completedFuture(new Visitor(certified(channel), isLocal));
    }
    if (tls.isEmpty()) {
      Failure failure = tokens.inClear(channel.remoteAddress());
      return CompletableFuture.completedFuture(
          new Visitor(Caller.ANONYMOUS, isLocal, Optional.of(failure)));
    }
    return tokens
        .caller(token, channel.remoteAddress(), ticker.nanos() + PATIENCE.toNanos())
        .thenApply(shown -> visitor(shown, channel, isLocal));
  }

  private Visitor visitor(TokenCallers.Shown shown, Channel channel, boolean isLocal) {
    if (shown instanceof TokenCallers.Refused refused) {
      return new Visitor(Caller.ANONYMOUS, isLocal, Optional.of(refused.failure()));
    }
    return new Visitor(
        shown instanceof TokenCallers.Known known ? known.caller() : certified(channel), isLocal);
  }

  private Caller certified(Channel channel) {
    SslHandler secured = channel.pipeline().get(SslHandler.class);
    Optional<Peer> peer =
        secured == null
            ? Optional.empty()
            : tls.flatMap(own -> own.peer(secured.engine().getSession()));
    return peer.map(TlsAcceptor::caller).orElse(Caller.ANONYMOUS);
  }
}
