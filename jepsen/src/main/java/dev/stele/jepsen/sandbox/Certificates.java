// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.sandbox;

import dev.stele.client.StoreClientBuilder;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateIssuer.Issued;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import io.grpc.ChannelCredentials;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettySslContextChannelCredentials;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** The certificates of a secure cluster and its clients. Thread-safe. */
final class Certificates {
  /** Faults set the nodes' clocks years back and ahead. */
  private static final Duration BEFORE = Duration.ofDays(3_650);

  private static final Duration LIFETIME = BEFORE.multipliedBy(2);

  private final String cluster;
  private final Path folder;
  private final CertificateIssuer authority;
  private final Instant since = Instant.now().minus(BEFORE);

  /** Creates a CA. Its files and the certificates that it issues are in {@code folder}. */
  Certificates(String cluster, Path folder) throws IOException {
    this.cluster = cluster;
    this.folder = Files.createDirectories(folder);
    this.authority = CertificateIssuer.create(cluster, since, LIFETIME);
    PemFiles.write(authorities(), List.of(authority.certificate()), true);
  }

  private Path authorities() {
    return folder.resolve("ca.crt");
  }

  private Path certificate(String name) {
    return folder.resolve(name + ".crt");
  }

  private Path key(String name) {
    return folder.resolve(name + ".key");
  }

  private void write(String name, Issued issued) throws IOException {
    PemFiles.write(key(name), issued.key(), true);
    PemFiles.write(certificate(name), List.of(issued.certificate()), true);
  }

  /** The settings of the node {@code id}, which others reach at {@code host}. */
  List<String> settings(String id, String host, boolean isRelay) throws IOException {
    List<String> hosts = List.of(host, FollowerTunnel.HOST);
    write(
        id,
        authority.node(
            isRelay ? CertificateName.relay(cluster, id) : CertificateName.node(cluster, id),
            hosts,
            since,
            LIFETIME));
    return List.of(
        "tls.mode=require",
        "tls.ca=" + authorities(),
        "tls.cert=" + certificate(id),
        "tls.key=" + key(id),
        "cluster.auth=enforce");
  }

  /** Makes a client trust the nodes, without a certificate of its own. */
  void trust(StoreClientBuilder client) {
    client.tls(authorities());
  }

  /** The command-line flags of a caller that {@link #identify} was called for. */
  List<String> flags(String name) {
    return List.of(
        "--ca=" + authorities(), "--cert=" + certificate(name), "--cert-key=" + key(name));
  }

  /** The gRPC credentials of a caller that {@link #identify} was called for. */
  ChannelCredentials credentials(String name) throws IOException {
    // One context for all channels: each takes about as long to build as a handshake.
    return NettySslContextChannelCredentials.create(
        GrpcSslContexts.forClient()
            .trustManager(authorities().toFile())
            .keyManager(certificate(name).toFile(), key(name).toFile())
            .build());
  }

  /** Configures a client to authenticate as a node, by id, or as a caller, by name. */
  synchronized void identify(StoreClientBuilder client, String name) {
    if (!Files.exists(certificate(name))) {
      try {
        write(name, authority.client(CertificateName.client(cluster, name), since, LIFETIME));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    client.tls(authorities(), certificate(name), key(name));
  }
}
