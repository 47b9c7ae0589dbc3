// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.liveness.Firewall.Action;
import dev.stele.jepsen.liveness.Firewall.Direction;
import dev.stele.jepsen.liveness.Firewall.Ports;
import dev.stele.jepsen.liveness.PortCase.Restart;
import dev.stele.jepsen.liveness.PortCase.Stop;
import dev.stele.jepsen.sandbox.Network;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

final class PortCaseTest {
  @Test
  void eachPortIsClosedAloneAndInEachDirectionAndAcrossEachRestart() {
    assertThat(PortCase.CASES).extracting(PortCase::ports).contains(Ports.values());
    for (int port : Ports.ALL.numbers) {
      assertThat(closing(port)).extracting(PortCase::direction).contains(Direction.values());
      assertThat(closing(port)).extracting(PortCase::restart).contains(Restart.values());
    }
  }

  @Test
  void withTheApiPortClosedEachRestartMeetsEachDirectionActionAndSignal() {
    for (Restart restart : Restart.values()) {
      assertThat(withClosedApi(restart, PortCase::direction)).contains(Direction.values());
      assertThat(withClosedApi(restart, PortCase::action)).contains(Action.values());
      assertThat(withClosedApi(restart, PortCase::stop)).contains(Stop.values());
    }
  }

  @Test
  void aRestartedMajorityIncludesTheLeader() {
    List<String> voters = List.of("leader", "a", "b");

    assertThat(Restart.FOLLOWER.among(voters)).containsExactly("b");
    assertThat(Restart.LEADER.among(voters)).containsExactly("leader");
    assertThat(Restart.MAJORITY.among(voters)).containsExactly("leader", "a");
    assertThat(Restart.ALL.among(voters)).isEqualTo(voters);
  }

  @Test
  void theDirectionsBlockDifferentCallsAndNeverRaftsPort() {
    assertThat(blocked(Direction.INBOUND, Network.API_PORT)).containsExactly("1>1", "2>1", "3>1");
    assertThat(blocked(Direction.OUTBOUND, Network.API_PORT)).containsExactly("1>1", "1>2", "1>3");
    assertThat(blocked(Direction.BOTH, Network.API_PORT)).hasSize(9);
    assertThat(blocked(Direction.BOTH, Network.RAFT_PORT)).isEmpty();
  }

  private static List<PortCase> closing(int port) {
    return PortCase.CASES.stream().filter(it -> it.ports().numbers.contains(port)).toList();
  }

  private static <T> List<T> withClosedApi(Restart restart, Function<PortCase, T> part) {
    return closing(Network.API_PORT).stream()
        .filter(it -> it.restart() == restart)
        .map(part)
        .toList();
  }

  /** The blocked calls if node 1 is the target. */
  private static List<String> blocked(Direction direction, int port) {
    Firewall firewall = new Firewall(Ports.ALL, direction, Action.DROP, Set.of(1));
    List<String> calls = new ArrayList<>();
    for (int from = 1; from <= Nodes.VOTERS; from++) {
      for (int to = 1; to <= Nodes.VOTERS; to++) {
        if (firewall.blocks(from, to, port)) {
          calls.add(from + ">" + to);
        }
      }
    }
    return calls;
  }
}
