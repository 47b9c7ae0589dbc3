// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.consensus.ratis.ElectionSteps;
import dev.stele.server.consensus.ratis.Resignation;
import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.testing.SteadyLeader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.LongStream;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.common.util.concurrent.MoreExecutors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * RATIS-2834: Ratis never clears a transfer whose request has failed by the time that it checks.
 */
@Tag("integration")
final class FailedTransferTest {
  @TempDir Path directory;

  @Test
  void transferThatFailsAtOnceDoesNotBlockTheNextOne() throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      TestNode leader = cluster.leader();
      List<TestNode> followers = cluster.up().stream().filter(node -> node != leader).toList();
      // The follower has the whole log, so it gets the request at once, and declines.
      followers.getFirst().consensus.raft().resignation().renounce();
      RaftServer.Division division = new ElectionSteps(leader.consensus.raft()).division;
      await()
          .atMost(TestNode.MAX_WAIT)
          .until(() ->
              LongStream.of(division.getInfo().getFollowerMatchIndices())
                  .allMatch(match -> match + 1 == division.getRaftLog().getNextIndex()));
      Resignation resignation = leader.consensus.raft().resignation();

      // Without its thread pool, Ratis always sees the failure in time.
      AtomicReference<ExecutorService> pool = new AtomicReference<>();
      RatisInternals.get()
          .wrapExecutor(
              division,
              real -> {
                pool.set(real);
                return MoreExecutors.newDirectExecutorService();
              });
      boolean first = resignation.handOverTo(followers.getFirst().id, Duration.ofMillis(200));
      RatisInternals.get().wrapExecutor(division, direct -> pool.get());

      assertThat(first).isFalse();
      await()
          .atMost(TestNode.MAX_WAIT)
          .until(() ->
              resignation.handOverTo(followers.getLast().id, Duration.ofSeconds(5))
                  || followers.getLast().leads());
      assertThat(cluster.leader()).isSameAs(followers.getLast());
    }
  }
}
