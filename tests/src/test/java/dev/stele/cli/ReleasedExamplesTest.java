// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.stele.client.StoreClient;
import dev.stele.client.kind.Pool;
import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.ReleasedInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The Java examples in the manual of 1.2.0 compile unchanged, and run against this build. */
@Tag("integration")
final class ReleasedExamplesTest {
  private static final List<String> NEED_CERTIFICATES = List.of("tenants-1.txt", "tls-1.txt");

  @TempDir Path directory;

  @Test
  void allCompileAndThoseThatNeedOnlyAClientRun() throws Exception {
    List<Path> examples = new ReleasedInterface("examples").files();
    assertThat(examples).isNotEmpty();
    try (LocalCluster cluster = LocalCluster.start(1)) {
      try (StoreClient store = PatientClient.connect(cluster)) {
        store.claims().define("shards", Pool.listed()).join();
        store.claims().add("shards", List.of("a")).join();
      }
      assertThat(examples)
          .allSatisfy(file ->
              assertThatCode(() -> check(file, cluster))
                  .as("examples: %s", file.getFileName())
                  .doesNotThrowAnyException());
    }
  }

  private void check(Path file, LocalCluster cluster) throws Exception {
    String example = Files.readString(file);
    PageCode code = new PageCode(directory);
    if (NEED_CERTIFICATES.contains(file.getFileName().toString())
        || PageCode.typeOf(example).isPresent()
        || example.contains("StoreClient store =")) {
      code.check(example);
      return;
    }
    try (StoreClient store = PatientClient.connect(cluster)) {
      code.run(example, store);
    }
  }
}
