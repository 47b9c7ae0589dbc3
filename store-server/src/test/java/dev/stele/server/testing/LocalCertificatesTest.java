// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.stele.tls.CertificateProblem;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("integration")
final class LocalCertificatesTest {
  private static final int CALLERS = 50;

  @TempDir private Path folder;

  /** Else one of them reads the key of another one's certificate. */
  @Test
  void concurrentCallersGetMatchingCertificateAndKey() {
    LocalCertificates certificates = new LocalCertificates(folder, "test");
    List<CompletableFuture<TlsContext>> all = new ArrayList<>();
    for (int i = 0; i < CALLERS; i++) {
      all.add(CompletableFuture.supplyAsync(() -> read(certificates.client("a"))));
    }
    assertThatCode(() -> all.forEach(CompletableFuture::join)).doesNotThrowAnyException();
  }

  @Test
  void clientsHaveOwnFilesWhereCaseIsIgnored() {
    LocalCertificates certificates = new LocalCertificates(folder, "test");
    assertThat(certificates.client("Alice").key().toString())
        .isNotEqualToIgnoringCase(certificates.client("alice").key().toString());
  }

  private static TlsContext read(TlsFiles files) {
    try {
      return TlsContext.ofClient(files);
    } catch (CertificateProblem e) {
      throw new IllegalStateException(e);
    }
  }
}
