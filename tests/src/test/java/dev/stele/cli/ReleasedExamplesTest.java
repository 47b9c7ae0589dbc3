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
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The Java examples in the manual of 1.2.0 compile unchanged, and run against this build. */
@Tag("integration")
final class ReleasedExamplesTest {
  /** Only these pages' examples are run. Others name hosts, buckets or files outside the test. */
  private static final Pattern RUNNABLE =
      Pattern.compile(
          "(claims|controllers|informers|leader-election|leases|locks|members|retries|rollouts"
              + "|shared-locks|transactions|watches|workers)-\\d+\\.txt");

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
    if (!RUNNABLE.matcher(file.getFileName().toString()).matches()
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
