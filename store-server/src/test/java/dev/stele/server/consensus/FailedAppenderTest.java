// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.consensus.ratis.RatisSenders;
import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.testing.SteadyLeader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks what a leader does when it fails to send its log. */
@Tag("integration")
final class FailedAppenderTest {
  @TempDir Path directory;

  @Test
  void leaderKeepsReplicatingAndStepsDownForHigherTerm() throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      cluster.write("config/first", "1");
      TestNode leader = cluster.leader();
      List<LogAppender> senders = RatisSenders.of(leader.consensus.raft());
      for (LogAppender sender : senders) {
        RatisSenders.fail(sender, new IOException("planted"));
      }
      for (LogAppender sender : senders) {
        await().atMost(TestNode.MAX_WAIT).until(() -> RatisSenders.wentOn(sender));
      }

      cluster.write("config/second", "2");
      cluster.awaitEqualStates();

      assertThat(cluster.leader()).isSameAs(leader);
      long later = leader.standing().term() + 1;
      // The first sender that gets the failure ends the leadership, and so the other senders.
      assertThat(RatisSenders.of(leader.consensus.raft()))
          .anyMatch(sender -> sender.onFollowerTerm(later));
      cluster.write("config/third", "3");
    }
  }

  /** The response has no term, so the index may be one of another history. */
  @Test
  void snapshotResponseCountsOnlyOnceAHeartbeatHasConfirmedIt() throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      LogAppender sender = RatisSenders.of(cluster.leader().consensus.raft()).get(0);
      FollowerInfo follower = sender.getFollower();
      TestNode away = cluster.node(follower.getId().toString());
      away.stop();
      cluster.write("config/first", "1");
      long last = sender.getRaftLog().getLastCommittedIndex();

      for (long reported : List.of(last + 1_000, last)) {
        RatisSenders.reportInstalled(sender, reported);
        assertThat(follower.getMatchIndex()).isLessThan(last);
        assertThat(follower.getNextIndex()).isLessThanOrEqualTo(sender.getRaftLog().getNextIndex());
      }

      // The other followers would wait for this index, and report that they are behind.
      RatisSenders.reportCommitted(sender, last + 1_000);
      assertThat(follower.getCommitIndex()).isLessThanOrEqualTo(last);

      away.start();
      await().atMost(TestNode.MAX_WAIT).until(() -> follower.getMatchIndex() >= last);
      cluster.awaitEqualStates();

      // As after an installation on an idle cluster: there is no entry left to acknowledge.
      long end = follower.getMatchIndex();
      follower.setSnapshotIndex(0);
      RatisSenders.reportInstalled(sender, end);
      await().atMost(TestNode.MAX_WAIT).until(() -> follower.getMatchIndex() >= end);
    }
  }

  @Test
  void leaderRecoversFromLostAcknowledgements() throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      LogAppender sender = RatisSenders.of(cluster.leader().consensus.raft()).get(0);
      FollowerInfo follower = sender.getFollower();
      long last = sender.getRaftLog().getLastCommittedIndex();
      await().atMost(TestNode.MAX_WAIT).until(() -> follower.getCommitIndex() >= last);

      // The follower rejects the entries that it has committed, and no write follows.
      follower.setSnapshotIndex(0);
      await().atMost(TestNode.MAX_WAIT).until(() -> follower.getMatchIndex() >= last);
    }
  }

  @Test
  void appendsWithoutPreviousEntryAssumeNothingOfTheFollower() throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      LogAppender sender = RatisSenders.of(cluster.leader().consensus.raft()).get(0);
      FollowerInfo follower = sender.getFollower();
      cluster.node(follower.getId().toString()).stop();
      cluster.write("config/first", "1");
      long last = sender.getRaftLog().getLastCommittedIndex();

      // The follower's entry 0 may be that of a leader that never committed it.
      await()
          .atMost(TestNode.MAX_WAIT)
          .until(() -> {
            follower.setNextIndex(0);
            return RatisSenders.heartbeatCommit(sender) < 0;
          });

      // Once the follower has flushed later entries, it cannot accept those after its snapshot.
      RatisSenders.reportInstalled(sender, 0);
      RatisSenders.reportCommitted(sender, last);
      assertThat(follower.getNextIndex()).isEqualTo(last + 1);
    }
  }

  /** Ratis waits for the senders under its lock when a leader steps down. */
  @Test
  void appenderEndsWithoutRatisServerLock() throws Exception {
    try (TestCluster cluster = new TestCluster.Plan(directory).start()) {
      TestNode leader = cluster.leader();
      long later = leader.standing().term() + 1;
      List<LogAppender> senders = RatisSenders.of(leader.consensus.raft());
      // Without the lock the leader steps down at once, and ends the senders before they hear.
      synchronized (senders.get(0).getServer()) {
        for (LogAppender sender : senders) {
          RatisSenders.reportTerm(sender, later);
          await().atMost(TestNode.MAX_WAIT).until(() -> RatisSenders.hasHeard(sender));
          TermIndex first = TermIndex.valueOf(1, 0);
          assertThat(
                  CompletableFuture.supplyAsync(
                      () -> sender.newInstallSnapshotNotificationRequest(first)))
              .succeedsWithin(TestNode.MAX_WAIT);
          assertThat(sender.stopAsync()).succeedsWithin(TestNode.MAX_WAIT);
        }
      }
    }
  }
}
