// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.NodeStatus;
import dev.stele.proto.v1.NodeStatus.Role;
import dev.stele.server.port.NodeAddress;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PeerVersionsTest {
  private static final List<NodeAddress> NODES =
      List.of(new NodeAddress("n0", "h:1", "h:2"), new NodeAddress("n1", "h:3", "h:4"));

  private final List<String> asked = new ArrayList<>();
  private final List<Throwable> faults = new ArrayList<>();
  private CompletableFuture<NodeStatus> answer =
      CompletableFuture.failedFuture(new IOException("connection refused"));
  private long nanos;
  private final PeerVersions versions =
      new PeerVersions(
          "n0",
          (peer, _) -> {
            asked.add(peer);
            return answer;
          },
          (_, cause) -> faults.add(cause),
          () -> nanos);

  private void respond(Duration after, String version, Role role) {
    nanos += after.toNanos();
    answer =
        CompletableFuture.completedFuture(
            NodeStatus.newBuilder().setVersion(version).setRole(role).build());
    versions.maintain(NODES);
  }

  @ParameterizedTest
  @ValueSource(strings = {"0.5.0-SNAPSHOT", "1.0.0", "1.1.0"})
  void nodeThatStartsUnderAnOlderLeaderStops(String version) {
    versions.maintain(NODES);
    assertThat(faults).isEmpty();
    respond(PeerVersions.INTERVAL, version, Role.LEADER);
    assertThat(faults).hasSize(1);
    assertThat(faults.getFirst())
        .isInstanceOf(OldLeaderException.class)
        .hasMessageContainingAll(
            "peer n1 runs release " + version, "1.2.0 first", "stop all nodes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"1.2.0", "1.10.0", "2.0.0-SNAPSHOT", "10.0.0"})
  void supportedPeerIsAskedOnce(String version) {
    respond(Duration.ZERO, version, Role.LEADER);
    respond(PeerVersions.INTERVAL, version, Role.LEADER);
    assertThat(asked).containsExactly("n1");
    assertThat(faults).isEmpty();
  }

  @Test
  void forgottenNodeStopsNoUpgradedNode() {
    respond(Duration.ZERO, "1.1.0", Role.FOLLOWER);
    respond(PeerVersions.STARTING, "1.1.0", Role.LEADER);
    assertThat(asked).hasSize(2);
    assertThat(faults).isEmpty();
  }
}
