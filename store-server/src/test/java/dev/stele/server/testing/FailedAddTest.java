// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.NodeAlarm;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Membership.Add;
import dev.stele.server.port.Membership.Change;
import dev.stele.server.port.Membership.Done;
import dev.stele.server.port.Membership.Outcome;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.Membership.Remove;
import dev.stele.server.port.Membership.Waiting;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** After one node was added, another is added whose Raft address leads to a silent listener. */
@Tag("integration")
final class FailedAddTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(40);

  private LocalCluster cluster;
  private ServerSocket silent;
  private StoreServer lost;
  private RawClient client;
  private Add add;

  @BeforeEach
  void start() throws IOException, InterruptedException {
    cluster = SteadyLeader.start(1);
    cluster.add(MAX_WAIT);
    silent = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
    String wrong = "127.0.0.1:" + silent.getLocalPort();
    lost = Newcomers.start(cluster, "lost", FreePorts.find(), wrong, Map.of());
    add = new Add(lost.config().address(), false);
    client = new RawClient(cluster.endpoints().get(0));
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    lost.kill();
    silent.close();
    cluster.close();
  }

  private CompletableFuture<Outcome> change(Change change, Duration timeout)
      throws InterruptedException {
    return cluster
        .node(cluster.awaitLeader(MAX_WAIT))
        .membership()
        .change(change, Ticker.SYSTEM.nanos() + timeout.toNanos());
  }

  private List<NodeAlarm> alarms() {
    return client.status().getNodesList().stream()
        .flatMap(node -> node.getAlarmsList().stream())
        .toList();
  }

  @Test
  void removingTheNodeCancelsItAndTheAddedVoterKeepsFollowing() throws InterruptedException {
    long term = cluster.node(0).leadership().standing().term();
    // Without time to wait, the change is refused if the new node is slow to answer.
    await().atMost(MAX_WAIT).until(() -> change(add, Duration.ZERO).join() instanceof Waiting);
    CompletableFuture<Outcome> adding = change(add, MAX_WAIT);

    assertThat(change(new Remove("lost"), MAX_WAIT).join()).isInstanceOf(Done.class);

    assertThat(adding.join())
        .isInstanceOfSatisfying(
            Refused.class, refused -> assertThat(refused.message()).contains("cancelled"));
    // The quorum of two needs the added voter.
    client.put("config/after", "x");
    assertThat(cluster.node(0).leadership().standing().term()).isEqualTo(term);
    assertThat(alarms()).isEmpty();
    cluster.add(MAX_WAIT);
  }

  @Test
  void stalledAddFailsUnderWritesAndRaisesAlarm() throws InterruptedException {
    CompletableFuture<Outcome> adding = change(add, MAX_WAIT);

    await()
        .atMost(MAX_WAIT)
        .until(() -> {
          client.put("config/busy", "x");
          return adding.isDone();
        });

    assertThat(adding.join())
        .isInstanceOfSatisfying(
            Refused.class,
            refused -> {
              assertThat(refused.reason()).isEqualTo(Reason.INVALID_FIELD);
              assertThat(refused.message()).contains(add.node().raft(), "raft.listen");
            });
    await().atMost(MAX_WAIT).until(() -> !alarms().isEmpty());
    assertThat(alarms().get(0).getName()).isEqualTo("MEMBERSHIP");
    client.put("config/after", "x");
    assertThat(change(new Remove("lost"), MAX_WAIT).join()).isInstanceOf(Done.class);
    assertThat(alarms()).isEmpty();
  }
}
