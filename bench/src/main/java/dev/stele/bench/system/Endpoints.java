// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import io.grpc.ManagedChannel;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/**
 * Where clients reach the nodes, and whether they use TLS.
 *
 * @param addresses {@code host:port} of each node
 * @param certificate the client certificate. Its key and the CA's {@code ca.crt} are in the same
 *     directory. Empty without TLS
 */
public record Endpoints(List<String> addresses, Optional<Path> certificate) {
  private static final int MAX_MESSAGE_BYTES = 64 << 20;

  public Endpoints {
    addresses = List.copyOf(addresses);
  }

  /** One listener of each node of a local cluster, for its administrator. */
  static Endpoints of(DevPlan plan, Function<DevNode, String> listener) {
    return new Endpoints(
        Stream.concat(plan.all().stream(), plan.allRelays().stream()).map(listener).toList(),
        plan.secure() ? Optional.of(plan.adminFile()) : Optional.empty());
  }

  /** The same addresses, with the administrator's certificate. */
  Endpoints withTls(DevPlan plan) {
    return new Endpoints(addresses, Optional.of(plan.adminFile()));
  }

  /** Only one of the nodes. */
  public Endpoints only(int node) {
    return new Endpoints(List.of(addresses.get(node)), certificate);
  }

  List<ManagedChannel> channels() {
    return addresses.stream().map(this::channel).toList();
  }

  /** A channel for the comparison's drivers: callbacks on its own thread, no retries. */
  ManagedChannel channel(String address) {
    NettyChannelBuilder channel =
        NettyChannelBuilder.forTarget(address)
            .directExecutor()
            .disableRetry()
            .maxInboundMessageSize(MAX_MESSAGE_BYTES);
    certificate.ifPresentOrElse(own -> channel.sslContext(tls(own)), channel::usePlaintext);
    return channel.build();
  }

  /** Uses the JDK's TLS, like Stele's client, so that encryption costs the same for all loads. */
  private static SslContext tls(Path own) {
    try {
      return GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK)
          .trustManager(authority(own).toFile())
          .keyManager(own.toFile(), key(own).toFile())
          .build();
    } catch (SSLException e) {
      throw new IllegalStateException("cannot use the certificate " + own, e);
    }
  }

  /** Stele's client library for these nodes. */
  public StoreClientBuilder client() {
    StoreClientBuilder client = StoreClient.builder().endpoints(addresses);
    return certificate.map(own -> client.tls(authority(own), own, key(own))).orElse(client);
  }

  static Path authority(Path certificate) {
    return certificate.resolveSibling("ca.crt");
  }

  static Path key(Path certificate) {
    return certificate.resolveSibling(
        certificate.getFileName().toString().replaceFirst("\\.crt$", ".key"));
  }
}
