// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.nio.file.Path;
import java.util.Optional;

/**
 * Where one side of TLS connections has its certificates.
 *
 * @param authorities certificates of the authorities that make nodes' certificates
 * @param certificate the own one, followed by those between it and its authority; empty for a
 *     client that has no name
 * @param key of the own certificate; there exactly when the certificate is
 * @param clientAuthorities further authorities, whose certificates only name clients
 */
public record TlsFiles(
    Path authorities,
    Optional<Path> certificate,
    Optional<Path> key,
    Optional<Path> clientAuthorities) {
  public TlsFiles {
    if (certificate.isPresent() != key.isPresent()) {
      throw new IllegalArgumentException("a certificate and its key must be given together");
    }
  }
}
