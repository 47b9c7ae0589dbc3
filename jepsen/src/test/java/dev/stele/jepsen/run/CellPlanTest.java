// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.jepsen.faults.Fault.Faults;
import dev.stele.jepsen.run.CellPlan.Matrix;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.workload.Protocol;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Which cells there are, and what they are called. */
final class CellPlanTest {
  private static CellPlan cell(int nodes) {
    return new CellPlan(
        nodes,
        List.of(Workloads.REGISTER, Workloads.SET),
        Faults.KILL_ALL,
        Duration.ofSeconds(30),
        7);
  }

  @Test
  void planThroughOneFollowerHasItsOwnNameAndRoundTrips() {
    CellPlan direct = new CellPlan(3, List.of(Workloads.KEEPALIVE), Faults.KILL, CellPlan.MIN, 1);
    CellPlan tunnelled = direct.throughOneFollower();
    assertThat(CellPlan.parse(tunnelled.word())).isEqualTo(tunnelled).isNotEqualTo(direct);
    assertThat(tunnelled.name()).isEqualTo("kill-keepalive-one-follower-3n-10s-seed1");
  }

  @Test
  void planOverEtcdProtocolHasItsOwnNameAndCluster() {
    CellPlan own = new CellPlan(3, List.of(Workloads.WATCH), Faults.KILL, CellPlan.MIN, 1);
    CellPlan etcd = own.through(Protocol.ETCD);
    assertThat(CellPlan.parse(etcd.word())).isEqualTo(etcd).isNotEqualTo(own);
    assertThat(etcd.name()).isEqualTo("kill-watch-etcd-3n-10s-seed1");
    assertThat(SandboxRun.together(List.of(own, etcd))).containsExactly(own);
  }

  @Test
  void rejectsPlansTheEtcdProtocolCannotRun() {
    CellPlan claims = new CellPlan(3, List.of(Workloads.CLAIM), Faults.KILL, CellPlan.MIN, 1);
    assertThatThrownBy(() -> claims.through(Protocol.ETCD))
        .hasMessage(
            "--protocol etcd cannot be combined with the workload claim; its workloads are register,"
                + " append, set, shelf, counter, watch, lease");
    CellPlan upgrade = new CellPlan(3, List.of(Workloads.WATCH), Faults.VERSIONS, CellPlan.MIN, 1);
    assertThatThrownBy(() -> upgrade.through(Protocol.ETCD)).hasMessageContaining("versions");
    CellPlan plain = new CellPlan(3, List.of(Workloads.WATCH), Faults.KILL, CellPlan.MIN, 1);
    assertThatThrownBy(() -> plain.throughOneFollower().through(Protocol.ETCD))
        .hasMessageContaining("--one-follower");
  }

  @Test
  void planRoundTrips() {
    assertThat(CellPlan.parse(cell(5).word())).isEqualTo(cell(5));
    assertThatThrownBy(() -> CellPlan.parse("register/kill/30/7"))
        .hasMessage("no cell: register/kill/30/7");
  }

  @Test
  void aClusterHasThreeToEightNodes() {
    assertThat(cell(CellPlan.MAX_NODES).nodes()).isEqualTo(8);
    assertThatThrownBy(() -> cell(2)).hasMessage("a cluster must have 3 to 8 nodes, not 2");
    assertThatThrownBy(() -> cell(9)).hasMessage("a cluster must have 3 to 8 nodes, not 9");
  }

  @Test
  void theLongMatrixHasEveryFaultForThreeSeedsAndFiveNodesForTheLast() {
    List<CellPlan> all =
        Matrix.of(null, null, "kill,bridge", null, false, 1).everything(Sandbox.ADMINISTRATOR);
    assertThat(all.stream().map(CellPlan::nodes)).containsExactly(3, 3, 3, 3, 5, 5);
    assertThat(all.stream().map(CellPlan::seed)).containsExactly(1L, 1L, 2L, 2L, 3L, 3L);
    assertThat(Matrix.of(4, null, "kill", null, false, 1).everything(Sandbox.USER))
        .allMatch(it -> it.nodes() == 4);
    Set<String> names = all.stream().map(CellPlan::name).collect(Collectors.toSet());
    assertThat(names).hasSameSizeAs(all);
  }
}
