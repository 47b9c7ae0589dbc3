// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.system.Cluster;

/** Sums up the CPU time that the nodes and this process use during phases of a load. */
final class CpuWindow {
  private final Cluster cluster;
  private Measured.Cpu used = Measured.Cpu.NONE;

  CpuWindow(Cluster cluster) {
    this.cluster = cluster;
  }

  /** The same phase, but counted. */
  LoadRunner.Phase during(LoadRunner.Phase phase) {
    return meter -> {
      Measured.Cpu before = Measured.Cpu.used(cluster);
      phase.run(meter);
      used = used.plus(Measured.Cpu.used(cluster).since(before));
    };
  }

  Measured.Cpu used() {
    return used;
  }
}
