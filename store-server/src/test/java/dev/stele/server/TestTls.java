// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import dev.stele.server.common.NodeTls;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateIssuer.Issued;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

/** An authority of a test's cluster, and the certificates of its nodes and clients. */
public final class TestTls {
  private static final Duration YEAR = Duration.ofDays(365);

  private final Path folder;
  private final String cluster;
  private CertificateIssuer issuer;

  public TestTls(Path folder, String cluster) throws IOException {
    this.folder = folder;
    this.cluster = cluster;
    issuer = CertificateIssuer.create(cluster, Instant.now(), YEAR);
    trust(issuer);
  }

  private void trust(CertificateIssuer... issuers) throws IOException {
    PemFiles.write(
        folder.resolve("ca.crt"),
        Arrays.stream(issuers).map(CertificateIssuer::certificate).toList(),
        true);
  }

  /** Has another authority make certificates from now on. The old one is still trusted. */
  public void renewAuthority() throws IOException {
    CertificateIssuer old = issuer;
    issuer = CertificateIssuer.create(cluster, Instant.now(), YEAR);
    trust(old, issuer);
  }

  /** The same client, which trusts only the authority that makes certificates now. */
  public TlsFiles trustingNewest(TlsFiles client) throws IOException {
    Path newest = folder.resolve("newest.crt");
    PemFiles.write(newest, List.of(issuer.certificate()), true);
    return new TlsFiles(newest, client.certificate(), client.key(), Optional.empty());
  }

  /** Trusts only the authority that makes certificates now. */
  public void dropOldAuthority() throws IOException {
    trust(issuer);
  }

  /** What the node {@code id} has, at 127.0.0.1; made anew each time. */
  public TlsFiles node(String id) throws IOException {
    CertificateName name = CertificateName.node(cluster, id);
    return files(id, issuer.node(name, List.of("127.0.0.1"), Instant.now(), YEAR));
  }

  public NodeTls node(String id, Mode mode) throws Exception {
    return NodeTls.of(mode, TlsContext.ofNode(node(id), cluster, id, Clock.systemUTC()));
  }

  /** A node whose clock advances by one reload interval whenever it is read. */
  public NodeTls nodeWithFastClock(String id) throws Exception {
    AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
    InstantSource fast = () -> now.updateAndGet(time -> time.plus(TlsContext.REFRESH_EVERY));
    return NodeTls.of(
        Mode.REQUIRE, TlsContext.ofNode(node(id), cluster, id, fast.withZone(ZoneOffset.UTC)));
  }

  public TlsFiles client(String name) throws IOException {
    return client(name, YEAR);
  }

  public TlsFiles client(String name, Duration life) throws IOException {
    return client(name, Instant.now(), life);
  }

  /** A client's certificate of yesterday, which was good for an hour. */
  public TlsFiles expiredClient(String name) throws IOException {
    return client(name, Instant.now().minus(Duration.ofDays(1)), Duration.ofHours(1));
  }

  private TlsFiles client(String name, Instant since, Duration life) throws IOException {
    return files(name, issuer.client(CertificateName.client(cluster, name), since, life));
  }

  private TlsFiles files(String name, Issued issued) throws IOException {
    Path certificate = folder.resolve(name + ".crt");
    Path key = folder.resolve(name + ".key");
    PemFiles.write(key, issued.key(), true);
    PemFiles.write(certificate, List.of(issued.certificate()), true);
    return new TlsFiles(
        folder.resolve("ca.crt"), Optional.of(certificate), Optional.of(key), Optional.empty());
  }
}
