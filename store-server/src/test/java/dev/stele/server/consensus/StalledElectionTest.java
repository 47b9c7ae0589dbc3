// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import dev.stele.server.consensus.ratis.ElectionSteps;
import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;

/** The thread of an earlier election takes its next step in real Ratis, long after its check. */
@Tag("integration")
@Execution(CONCURRENT)
final class StalledElectionTest {
  @TempDir Path directory;

  @Test
  void lateWinnerNeitherLeadsNorAppendsInTheTermOfAnotherLeader() throws Exception {
    try (TestCluster cluster = new TestCluster.Plan(directory).start()) {
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      TestNode leader = cluster.leader();
      TestNode late = cluster.up().stream().filter(node -> node != leader).findAny().orElseThrow();
      cluster.links.isolate(late.id);
      // Ratis's first entry would have the term and the index of this one.
      cluster.write("config/second", "2");

      assertRefusesToLead(late, late.standing().term());

      cluster.links.heal(late.id);
      cluster.write("config/third", "3");
      cluster.awaitEqualStates();
      assertThat(late.body("config/second")).contains("2");
      assertThat(late.faults).isEmpty();
    }
  }

  @Test
  void soleVoterLeadsOnlyATermInWhichItHasVotedForItself() throws Exception {
    try (TestCluster cluster = new TestCluster.Plan(directory).nodes(1).start()) {
      TestNode node = cluster.leader();
      long learned = node.standing().term() + 1;

      assertRefusesToLead(node, learned);

      cluster.write("config/first", "1");
      assertThat(node.standing().term()).isGreaterThan(learned);
    }
  }

  @Test
  void leaderWhoseTermIsIncrementedStopsLeadingAtOnce() throws Exception {
    try (TestCluster cluster = new TestCluster.Plan(directory).start()) {
      cluster.write("config/first", "1");
      TestNode leader = cluster.leader();
      ElectionSteps steps = new ElectionSteps(leader.consensus.raft());
      synchronized (steps.division) {
        steps.incrementTerm();
        assertDoesNotLead(leader);
      }

      awaitRefusals(leader, 1);
      cluster.write("config/second", "2");
      cluster.awaitEqualStates();
      assertThat(leader.faults).isEmpty();
    }
  }

  /** Ratis then fails both to start the leader and to stop it. */
  @Test
  void winnerWhoseTermIsIncrementedBeforeItsFirstEntryCampaignsAgain() throws Exception {
    try (TestCluster cluster = new TestCluster.Plan(directory).nodes(1).start()) {
      TestNode node = cluster.leader();
      ElectionSteps steps = new ElectionSteps(node.consensus.raft());
      AtomicBoolean woken = new AtomicBoolean();
      node.consensus
          .leadership()
          .onElected(() -> {
            if (node.standing().role() == Role.LEADER && !node.leads() && !woken.getAndSet(true)) {
              steps.incrementTerm();
            }
          });

      steps.follow(node.standing().term());

      awaitRefusals(node, 1);
      cluster.write("config/first", "1");
      assertThat(node.faults).isEmpty();
    }
  }

  private static void assertRefusesToLead(TestNode node, long term) throws Exception {
    ElectionSteps steps = new ElectionSteps(node.consensus.raft());
    synchronized (steps.division) {
      steps.follow(term);
      steps.becomeCandidate();
      long end = steps.division.getRaftLog().getNextIndex();

      Throwable refusal = catchThrowable(steps::changeToLeader);

      assertThat(steps.division.getRaftLog().getNextIndex()).as("the log's end").isEqualTo(end);
      assertThat(refusal).hasRootCauseMessage("this node has not won its term");
      assertDoesNotLead(node);
      assertThat(node.standing().role()).isEqualTo(Role.FOLLOWER);
    }
    awaitRefusals(node, 1);
  }

  private static void assertDoesNotLead(TestNode node) {
    Standing standing = node.standing();
    assertThat(standing.role()).isNotEqualTo(Role.LEADER);
    assertThat(standing.ready()).isFalse();
    assertThat(standing.leader().orElse("")).isNotEqualTo(node.id);
  }

  private static void awaitRefusals(TestNode node, int count) {
    await()
        .atMost(TestNode.MAX_WAIT)
        .until(() -> node.meters.get("stele.raft.leaderships.refused").counter().count() == count);
  }
}
