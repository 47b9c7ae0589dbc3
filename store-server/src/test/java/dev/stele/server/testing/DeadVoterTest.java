// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.NodeAlarm;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class DeadVoterTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(45);

  @Test
  void theLeaderReportsADeadVoterAndStaysReadyUntilTheVoterReturns() throws InterruptedException {
    try (LocalCluster cluster = SteadyLeader.start(3)) {
      int leader = cluster.awaitLeader(MAX_WAIT);
      int dead = (leader + 1) % 3;
      try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
        String address = cluster.node(dead).config().cluster().nodes().get(dead).raft();
        cluster.kill(dead);
        List<NodeAlarm> raised =
            await().atMost(MAX_WAIT).until(() -> alarms(client), all -> !all.isEmpty());
        assertThat(raised).extracting(NodeAlarm::getName).containsExactly("VOTER_DOWN");
        assertThat(raised.getFirst().getDetail())
            .contains("port of n%s (%s)".formatted(dead, address), "0 of 3 voters");
        await().atMost(MAX_WAIT).until(() -> cluster.node(leader).whyNotReady().isEmpty());

        cluster.restart(dead);
        await().atMost(MAX_WAIT).until(() -> alarms(client).isEmpty());
      }
    }
  }

  private static List<NodeAlarm> alarms(RawClient client) {
    return client.status().getNodesList().stream()
        .flatMap(node -> node.getAlarmsList().stream())
        .toList();
  }
}
