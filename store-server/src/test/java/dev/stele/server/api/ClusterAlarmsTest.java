// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.core.model.Reason;
import dev.stele.server.peer.ClusterAlarms.Raised;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Every node reports the alarms for which the leader refuses writes, and no others. */
@Tag("integration")
final class ClusterAlarmsTest {
  private static final Raised NONE = new Raised(List.of(), List.of());

  private TestNode leader;
  private TestNode a;
  private TestNode b;

  @BeforeEach
  void start() throws IOException {
    int port = FreePorts.find();
    NodeAddress address = new NodeAddress("n0", "127.0.0.1:" + port, "127.0.0.1:2");
    a =
        TestNode.formed(
            "a", address, new NodeAddress("dead", "127.0.0.1:" + FreePorts.find(), "127.0.0.1:2"));
    b = TestNode.formed("b", address);
    a.standing = TestNode.following(Optional.of("n0"));
    b.standing = a.standing;
    leader = TestNode.formedAt(port, "n0", a.address(), b.address());
  }

  @AfterEach
  void stop() {
    List.of(leader, a, b).forEach(TestNode::close);
  }

  private static void awaitAlarms(Raised expected, TestNode... nodes) {
    for (TestNode node : nodes) {
      await()
          .atMost(Duration.ofMinutes(1))
          .pollDelay(Duration.ZERO)
          .untilAsserted(() ->
              assertThat(node.server().alarms().current().join()).as(node.id).contains(expected));
    }
  }

  @Test
  void everyCombinationOfLowDisksIsReportedAsTheLeaderAdmits() throws Exception {
    Callable<?> put = () -> leader.facts().put(Requests.put("desired/a").build());
    for (String low : List.of("", "a", "a b", "b", "n0 b", "n0", "n0 a", "n0 a b", "")) {
      for (TestNode node : List.of(leader, a, b)) {
        if (low.contains(node.id)) {
          node.alarms.raise(Alarm.DISK_LOW, "");
        } else {
          node.alarms.clear(Alarm.DISK_LOW);
        }
      }
      if (low.contains("n0") || low.equals("a b")) {
        awaitAlarms(
            new Raised(low.contains("n0") ? List.of("n0") : List.of("a", "b"), List.of()),
            leader,
            a,
            b);
        assertThat(Refused.by(put).reason()).isEqualTo(Reason.STORE_FULL);
      } else {
        awaitAlarms(NONE, leader, a, b);
        await().atMost(Duration.ofMinutes(1)).ignoreExceptions().untilAsserted(put::call);
      }
    }
  }

  @Test
  void aCorruptFollowerConcernsItselfAndADisputeEveryNode() {
    a.alarms.raise(Alarm.CORRUPT, "");
    awaitAlarms(new Raised(List.of(), List.of("a")), a);
    awaitAlarms(NONE, leader, b);

    leader.alarms.raise(Alarm.DISPUTED, "");
    awaitAlarms(new Raised(List.of(), List.of("n0")), leader, b);
  }

  @Test
  void aCallAfterAnElectionDoesNotWaitForTheDeadLeader() {
    await()
        .atMost(Duration.ofMinutes(1))
        .pollDelay(Duration.ZERO)
        .untilAsserted(() -> {
          a.standing = TestNode.following(Optional.of("dead"));
          CompletableFuture<?> unused = a.server().alarms().current();
          a.standing = b.standing;
          assertThat(a.server().alarms().current().join()).contains(NONE);
        });
  }

  @Test
  void theListWaitsForAnElection() {
    a.standing = TestNode.following(Optional.empty());
    a.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            a.standing = TestNode.leading("a");
            return super.linearizable(deadlineNanos);
          }
        };

    assertThat(a.server().alarms().await(Duration.ofMinutes(1).toNanos()).join()).contains(NONE);
  }

  @Test
  void probesLearnFromALeaderThatAlwaysRespondsTooLate() {
    leader.alarms.raise(Alarm.DISK_LOW, "");
    awaitAlarms(new Raised(List.of("n0"), List.of()), a);
    leader.alarms.clear(Alarm.DISK_LOW);

    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> {
          // The leader needs this lock to report its status.
          synchronized (leader.alarms) {
            assertThat(a.server().alarms().lastKnown().join()).isEqualTo(NONE);
          }
        });
  }

  @Test
  void withoutALeaderTheAlarmsAreUnknownAndProbesKeepTheLastOnes() {
    Raised full = new Raised(List.of("n0"), List.of());
    leader.alarms.raise(Alarm.DISK_LOW, "");
    awaitAlarms(full, a);

    leader.standing = TestNode.following(Optional.empty());

    assertThat(a.server().alarms().current().join()).isEmpty();
    assertThat(a.server().alarms().lastKnown().join()).isEqualTo(full);
  }
}
