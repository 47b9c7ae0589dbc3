// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.FileArguments;
import dev.stele.cli.Terminal;
import dev.stele.server.core.auth.Permissions;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.EtcdTls;
import dev.stele.tls.PemFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;

/**
 * The caller that an argument {@code NAME|FILE} refers to.
 *
 * @param name of the caller; for a certificate, the name in it
 * @param certificate SHA-256 of the certificate; empty if the argument is a name
 * @param publicKey SHA-256 of its public key; empty if the argument is a name
 * @param others how many certificates of callers with other keys the file has
 */
record Subject(String name, String certificate, String publicKey, long others) {
  static final String LABEL = "NAME|FILE.crt";

  /** The caller with this full name, whatever credential it presents. */
  static Subject named(String name) {
    return new Subject(name, "", "", 0);
  }

  /** The certificate that {@code argument} names. Empty if it is the name of a caller. */
  static Optional<Subject> ofFile(Terminal terminal, String argument) throws CertificateProblem {
    boolean isFile =
        !argument.contains(":")
            && (argument.matches("(?i).*\\.(crt|pem|cer|cert|key)|-|\\.{0,2}/.*")
                || (argument.matches(".*[./].*")
                    && Files.isRegularFile(terminal.resolve(Path.of(argument)))));
    if (!isFile && !argument.matches("[^:]*/.*\\.(crt|pem)")) {
      return Optional.empty();
    }
    Path file =
        FileArguments.readable(terminal, LABEL, Path.of(argument), FileArguments.SMALL_BYTES);
    List<X509Certificate> all = PemFiles.certificates(file);
    X509Certificate first = all.get(0);
    if (first.getBasicConstraints() >= 0) {
      throw CliException.badInput(
          LABEL,
          "the first certificate in "
              + argument
              + " is not a client or node certificate; to distrust a CA, remove it from tls.ca, tls.client-ca or etcd.client-ca");
    }
    return Optional.of(
        new Subject(
            CertificateName.of(first).orElseGet(() -> EtcdTls.name(first)).uri(),
            CertificateName.fingerprint(first),
            CertificateName.keyFingerprint(first),
            all.stream()
                .filter(other ->
                    other.getBasicConstraints() < 0
                        && !other.getPublicKey().equals(first.getPublicKey()))
                .count()));
  }

  boolean isCertificate() {
    return !certificate.isEmpty();
  }

  /**
   * The lines that deny it. Nodes of earlier releases do not know keys, so a certificate is denied
   * by its own hash too.
   */
  List<String> lines() {
    return isCertificate()
        ? List.of(Permissions.CERTIFICATE + certificate, Permissions.PUBLIC_KEY + publicKey)
        : List.of(name);
  }
}
