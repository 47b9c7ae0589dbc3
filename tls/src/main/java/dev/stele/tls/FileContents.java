// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** TLS files, each read only once, so that the digest describes exactly what is parsed. */
final class FileContents {
  private final Map<Path, byte[]> contents = new HashMap<>();
  private final String digest;

  FileContents(List<Path> files) throws CertificateProblem {
    StringBuilder digests = new StringBuilder();
    for (Path file : files) {
      if (!contents.containsKey(file)) {
        contents.put(file, PemFiles.read(file));
        digests.append(CertificateName.sha256(bytes(file)));
      }
    }
    digest = digests.toString();
  }

  String digest() {
    return digest;
  }

  List<X509Certificate> certificates(Path file) throws CertificateProblem {
    return PemFiles.certificates(file, bytes(file));
  }

  PrivateKey key(Path file) throws CertificateProblem {
    return PemFiles.key(file, bytes(file));
  }

  void requireComplete(Path file) throws CertificateProblem {
    if (PemFiles.isTruncated(bytes(file))) {
      throw new CertificateProblem(file + " ends in the middle of a certificate: write it again");
    }
  }

  private byte[] bytes(Path file) {
    return Objects.requireNonNull(contents.get(file));
  }
}
