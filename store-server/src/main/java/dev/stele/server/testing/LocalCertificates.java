// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateIssuer.Issued;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The certificates of a test cluster, in their own directory.
 *
 * @param cluster its name
 */
record LocalCertificates(Path folder, String cluster) {
  private static final Duration LIFETIME = Duration.ofDays(1);

  /** The TLS files of the node {@code id}, at 127.0.0.1. */
  TlsFiles node(String id) {
    return make(
        id,
        issuer ->
            issuer.node(
                CertificateName.node(cluster, id), List.of("127.0.0.1"), Instant.now(), LIFETIME));
  }

  /**
   * The TLS files of a client: the same each time, because a running client may be reading them.
   * Thread-safe.
   */
  TlsFiles client(String name) {
    // Where case is ignored, "Alice" must not get the files of "alice".
    String owner = "client-" + name.replaceAll("[A-Z]", "+$0");
    synchronized (LocalCertificates.class) {
      return Files.exists(certificate(owner))
          ? files(owner)
          : make(
              owner,
              issuer ->
                  issuer.client(CertificateName.client(cluster, name), Instant.now(), LIFETIME));
    }
  }

  private interface Maker {
    Issued make(CertificateIssuer issuer);
  }

  private TlsFiles make(String owner, Maker maker) {
    try {
      Issued made = maker.make(authority());
      PemFiles.write(key(owner), made.key(), true);
      PemFiles.write(certificate(owner), List.of(made.certificate()), true);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return files(owner);
  }

  private TlsFiles files(String owner) {
    return new TlsFiles(
        folder.resolve("ca.crt"),
        Optional.of(certificate(owner)),
        Optional.of(key(owner)),
        Optional.empty());
  }

  private Path certificate(String owner) {
    return folder.resolve(owner + ".crt");
  }

  private Path key(String owner) {
    return folder.resolve(owner + ".key");
  }

  private CertificateIssuer authority() throws IOException {
    Path certificate = folder.resolve("ca.crt");
    Path key = folder.resolve("ca.key");
    if (!Files.exists(certificate)) {
      Files.createDirectories(folder);
      CertificateIssuer made = CertificateIssuer.create(cluster, Instant.now(), LIFETIME);
      PemFiles.write(key, made.key(), true);
      PemFiles.write(certificate, List.of(made.certificate()), true);
    }
    try {
      return CertificateIssuer.read(certificate, key);
    } catch (CertificateProblem e) {
      throw new IOException(e);
    }
  }
}
