// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.growth.Finding.Figure;
import dev.stele.bench.growth.GrowthCluster.Clusters;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;

/** Measures clusters of growing size. A failure is reported in place of the result. */
public final class GrowthRun {
  /** The number of watchers if it does not vary. */
  static final int BASE_WATCHERS = 100;

  /** The number of nodes if it does not vary. */
  static final int BASE_NODES = 3;

  private static final List<Measure> LOADS = List.of(Measure.PUT, Measure.GET, Measure.LIST);

  private final GrowthPlan plan;
  private final Clusters clusters;
  private final Consumer<String> progress;
  private final List<Finding> findings = new ArrayList<>();

  /**
   * A run that {@link #run} starts.
   *
   * @param progress receives a line for each step, on the caller's thread
   */
  public GrowthRun(GrowthPlan plan, Clusters clusters, Consumer<String> progress) {
    this.plan = plan;
    this.clusters = clusters;
    this.progress = progress;
  }

  /**
   * Runs to the end, or until the calling thread is interrupted. Then it returns what was measured,
   * and leaves nothing running.
   */
  public List<Finding> run() {
    try {
      for (int nodes : plan.nodes()) {
        on(nodes, cluster -> loads(cluster, nodes, GrowthPlan.BASE_FACTS));
      }
      if (!plan.watchers().isEmpty()) {
        on(BASE_NODES, this::watchers);
      }
      if (!plan.facts().isEmpty()) {
        on(BASE_NODES, this::facts);
      }
    } catch (InterruptedException asked) {
      progress.accept("interrupted: the results so far are kept");
    }
    return List.copyOf(findings);
  }

  /** What is measured on one cluster. */
  private interface Steps {
    void run(GrowthCluster cluster) throws IOException, InterruptedException;
  }

  private void on(int nodes, Steps steps) throws InterruptedException {
    progress.accept("starting " + nodes + (nodes == 1 ? " node" : " nodes"));
    try (GrowthCluster cluster = clusters.start(nodes)) {
      cluster.fill(0, GrowthPlan.BASE_FACTS);
      cluster.warmUp(plan.warmup());
      steps.run(cluster);
    } catch (IOException | RuntimeException failure) {
      stopIfAsked();
      progress.accept("the cluster of " + nodes + " nodes failed: " + failure.getMessage());
      findings.add(
          new Finding(
              Measure.PUT, nodes, 0, 0, Optional.empty(), String.valueOf(failure.getMessage())));
    }
  }

  /** Ignores failures after an interruption: they are caused by stopping. */
  private static void stopIfAsked() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  private void loads(GrowthCluster cluster, int nodes, int facts) throws InterruptedException {
    for (Measure what : LOADS) {
      note(what, nodes, facts, 0, () -> cluster.measure(what, facts, plan.measured()));
    }
    note(
        Measure.WATCH,
        nodes,
        facts,
        BASE_WATCHERS,
        () -> cluster.watch(BASE_WATCHERS, plan.measured()));
  }

  private void watchers(GrowthCluster cluster) throws InterruptedException {
    for (int watchers : plan.watchers()) {
      note(
          Measure.WATCH,
          BASE_NODES,
          GrowthPlan.BASE_FACTS,
          watchers,
          () -> cluster.watch(watchers, plan.measured()));
    }
  }

  private void facts(GrowthCluster cluster) throws IOException, InterruptedException {
    int there = GrowthPlan.BASE_FACTS;
    for (int facts : plan.facts()) {
      progress.accept(String.format(Locale.ROOT, "writing up to %,d facts", facts));
      cluster.fill(there, facts);
      there = facts;
      // Before the loads, which overwrite some facts repeatedly.
      note(
          Measure.DISK,
          BASE_NODES,
          facts,
          0,
          () -> new Figure((double) cluster.diskBytes() / facts, 0, 0, "with the log"));
      loads(cluster, BASE_NODES, facts);
    }
    note(Measure.RESTART, BASE_NODES, there, 0, cluster::restart);
  }

  /** Takes one measurement. */
  private interface Measurement {
    Figure measure() throws IOException, InterruptedException;
  }

  private void note(Measure what, int nodes, int facts, int watchers, Measurement measurement)
      throws InterruptedException {
    Finding finding;
    try {
      finding = new Finding(what, nodes, facts, watchers, Optional.of(measurement.measure()), "");
    } catch (IOException | RuntimeException failure) {
      stopIfAsked();
      finding =
          new Finding(
              what, nodes, facts, watchers, Optional.empty(), String.valueOf(failure.getMessage()));
    }
    findings.add(finding);
    progress.accept(String.join(", ", GrowthTable.cells(finding)));
  }
}
