// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.faults.Fault.Faults;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Which cells share a cluster. */
final class SandboxRunTest {
  private static List<CellPlan> cells(Faults... faults) {
    return Arrays.stream(faults)
        .map(fault -> new CellPlan(3, List.of(Workloads.REGISTER), fault, CellPlan.MIN, 1))
        .toList();
  }

  @Test
  void anUpgradeBeginsWithAClusterOfItsOwn() {
    List<CellPlan> cells = cells(Faults.KILL, Faults.PAUSE, Faults.VERSIONS, Faults.KILL);
    assertThat(SandboxRun.together(cells)).isEqualTo(cells.subList(0, 2));
    assertThat(SandboxRun.together(cells.subList(2, 4))).isEqualTo(cells.subList(2, 3));
    assertThat(SandboxRun.together(cells.subList(3, 4))).isEqualTo(cells.subList(3, 4));
  }

  /** That node may take 8 s to miss a leader, and a recovery may take 10. */
  @Test
  void isolationRunsShareNoClusterWithOtherFaults() {
    List<CellPlan> cells =
        cells(Faults.PAUSE, Faults.ISOLATION, Faults.ISOLATION, Faults.PARTITION);
    assertThat(SandboxRun.together(cells)).isEqualTo(cells.subList(0, 1));
    assertThat(SandboxRun.together(cells.subList(1, 4))).isEqualTo(cells.subList(1, 3));
  }
}
