// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Machine.Processes;
import java.util.List;

/** Measures the CPU time of the nodes and of this process. */
final class CpuWindow {
  private final List<Long> nodes;
  private final List<Long> self = List.of(ProcessHandle.current().pid());
  private final double nodesBefore;
  private final double selfBefore;
  private double nodesUsed;
  private double selfUsed;

  /** Starts measuring. */
  CpuWindow(Cluster cluster) {
    nodes = cluster.pids().stream().filter(pid -> pid != 0).toList();
    nodesBefore = Processes.cpuSeconds(nodes);
    selfBefore = Processes.cpuSeconds(self);
  }

  /** Stops measuring. */
  void end() {
    nodesUsed = Math.max(0, Processes.cpuSeconds(nodes) - nodesBefore);
    selfUsed = Processes.cpuSeconds(self) - selfBefore;
  }

  double serverSeconds() {
    return nodesUsed;
  }

  double loadSeconds() {
    return selfUsed;
  }
}
