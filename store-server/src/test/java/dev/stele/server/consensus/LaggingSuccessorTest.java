// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.testing.SteadyLeader;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Ratis normally hears only of the acknowledgements that can commit something. */
@Tag("integration")
final class LaggingSuccessorTest {
  @TempDir Path directory;

  @Test
  void transferWaitsForAFollowerThatLacksOnlyCommittedEntries() throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      cluster.write("config/first", "1");
      TestNode leader = cluster.leader();
      TestNode successor = cluster.up().stream().filter(it -> it != leader).findAny().orElseThrow();
      cluster.links.isolate(successor.id);
      cluster.write("config/second", "2");

      FutureTask<Boolean> transfer =
          new FutureTask<>(() ->
              leader.consensus.raft().resignation().handOverTo(successor.id, TestNode.MAX_WAIT));
      new Thread(transfer).start();
      await().atMost(TestNode.MAX_WAIT).until(() -> refusesWrites(leader));
      cluster.links.heal(successor.id);

      assertThat(transfer.get()).isTrue();
      assertThat(cluster.leader()).isSameAs(successor);
    }
  }

  private static boolean refusesWrites(TestNode node) throws Exception {
    long deadlineNanos = TestNode.deadlineNanos(TestNode.MAX_WAIT);
    return TestNode.now(node.consensus.log().propose(TestNode.put("config/a", "1"), deadlineNanos))
        instanceof Proposal.NotProposed;
  }
}
