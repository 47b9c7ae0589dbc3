// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.common.NodeTls;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.TlsContext;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettySslContextChannelCredentials;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslProvider;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;

/** Encrypts connections to other nodes. */
public final class PeerCredentials {
  private PeerCredentials() {}

  /** For one connection to {@code node}, which must then have that node's certificate. */
  public static ChannelCredentials of(NodeTls tls, NodeAddress node) {
    return tls.to(node.api())
        .map(own -> encrypted(own, own.node(node.id())))
        .orElseGet(InsecureChannelCredentials::create);
  }

  /** For a relay's connection to {@code address}, where any node of the cluster may respond. */
  public static ChannelCredentials ofAnyNode(NodeTls tls, String address) {
    return tls.to(address)
        .map(own -> encrypted(own, own.anyNode()))
        .orElseGet(InsecureChannelCredentials::create);
  }

  /** With the JDK's TLS: gRPC would prefer BoringSSL, which cannot use Ed25519 keys here. */
  private static ChannelCredentials encrypted(TlsContext own, TrustManager trust) {
    try {
      SslContextBuilder builder =
          SslContextBuilder.forClient().keyManager(own.keys()).trustManager(trust);
      return NettySslContextChannelCredentials.create(
          GrpcSslContexts.configure(builder, SslProvider.JDK).build());
    } catch (SSLException e) {
      throw new IllegalStateException("the JDK has no TLS for gRPC", e);
    }
  }
}
