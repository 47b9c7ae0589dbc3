// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.TestCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A vote takes longer than the longest configured election timeout. */
@Tag("integration")
final class SlowElectionTest {
  private static final Duration SYNC = Duration.ofMillis(150);

  @Test
  void electionsConvergeOnSlowDisks(@TempDir Path directory) throws IOException {
    Map<String, RaftProperties> nodes = new ConcurrentHashMap<>();
    Set<Long> firstTimeouts = ConcurrentHashMap.newKeySet();
    try (TestCluster cluster =
        new TestCluster.Plan(directory)
            .settings(
                plain -> plain.withElectionTimeouts(Duration.ofMillis(100), Duration.ofMillis(200)))
            .properties(nodes::put)
            .disk(file -> {
              slowSync();
              nodes.values().forEach(it -> firstTimeouts.add(firstTimeoutMillis(it)));
            })
            .start()) {
      cluster.write("config/a", "before");
      assertThat(firstTimeouts).as("the first election backs off too").anyMatch(it -> it > 200);
      cluster.leader().kill();

      cluster.write("config/a", "after");
      assertThat(cluster.leader().body("config/a")).hasValue("after");
    }
  }

  /** What Ratis reads for the first election after a start. */
  private static long firstTimeoutMillis(RaftProperties properties) {
    return RaftServerConfigKeys.Rpc.firstElectionTimeoutMax(properties)
        .toLong(TimeUnit.MILLISECONDS);
  }

  /** Not cut short by an interrupt, like a real sync. */
  private static void slowSync() {
    new CompletableFuture<Boolean>()
        .completeOnTimeout(true, SYNC.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }
}
