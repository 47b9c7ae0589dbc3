// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.TestCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A vote takes longer than the longest configured election timeout. */
final class SlowElectionTest {
  private static final Duration SYNC = Duration.ofMillis(150);

  @Test
  void electionsConvergeOnSlowDisks(@TempDir Path directory) throws IOException {
    try (TestCluster cluster =
        new TestCluster.Plan(directory)
            .settings(
                plain -> plain.withElectionTimeouts(Duration.ofMillis(100), Duration.ofMillis(200)))
            .disk(SlowElectionTest::slowSync)
            .start()) {
      cluster.write("config/a", "before");
      TestNode old = cluster.leader();
      old.kill();

      cluster.write("config/a", "after");
      assertThat(cluster.leader().body("config/a")).hasValue("after");
    }
  }

  /** Not cut short by an interrupt, like a real sync. */
  private static void slowSync(Path unused) {
    new CompletableFuture<Boolean>()
        .completeOnTimeout(true, SYNC.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }
}
