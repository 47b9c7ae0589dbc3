// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.net.ConnectionTrust;
import dev.stele.server.port.Caller;
import dev.stele.tls.TlsContext.Peer;
import io.netty.channel.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * Refuses connections with denied nodes, and closes a node's existing connections when it is denied
 * or no longer trusted, or must now use TLS.
 *
 * @param peers all names of the node at the other end
 * @param lacksTls whether the connection is plaintext, and must not be
 */
record DenialCheck(Predicate<Principal> denied, List<Principal> peers, BooleanSupplier lacksTls) {
  /** How soon after its denial a node loses its connections. */
  static final long EVERY_NANOS = 1_000_000_000L;

  /**
   * Keeps checking {@code channel} until it is closed.
   *
   * @param engine of the connection, if it is encrypted
   * @throws IOException if {@code node} is already denied
   */
  static void begin(
      TransportSettings settings, String node, @Nullable SSLEngine engine, Channel channel)
      throws IOException {
    NodeTls tls = settings.tls();
    DenialCheck check =
        new DenialCheck(
            settings.denied(),
            names(tls, node, engine),
            () -> engine == null && tls.isRequiredWith(node));
    if (check.fails()) {
      throw new IOException("node " + node + " is denied");
    }
    if (engine != null) {
      ConnectionTrust.monitor(channel, settings.tls().context().orElseThrow(), engine);
    }
    tls.connectedTo(node, engine != null);
    check.repeat(channel);
  }

  /** The certificate identifies the node. Without one, either of its names could refer to it. */
  private static List<Principal> names(NodeTls tls, String node, @Nullable SSLEngine engine) {
    Optional<Peer> shown =
        engine == null
            ? Optional.empty()
            : tls.context().flatMap(own -> own.peer(engine.getSession()));
    if (shown.isPresent()) {
      Peer peer = shown.get();
      return List.of(
          new Principal(peer.name().uri(), Principal.Kind.NODE, peer.fingerprint())
              .withPublicKey(peer.keyFingerprint()));
    }
    List<Principal> names = new ArrayList<>();
    names.add(Caller.nodeWithSecret(node).principal());
    tls.context()
        .flatMap(own -> own.nameOfNode(node))
        .ifPresent(name -> names.add(new Principal(name.uri(), Principal.Kind.NODE, "")));
    return names;
  }

  private boolean fails() {
    return peers.stream().anyMatch(denied);
  }

  private void repeat(Channel channel) {
    Io.later(
        channel.eventLoop(),
        EVERY_NANOS,
        () -> {
          if (!channel.isOpen()) {
            return;
          }
          if (fails() || lacksTls.getAsBoolean()) {
            Io.close(channel);
          } else {
            repeat(channel);
          }
        });
  }
}
