// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.compare.Measured;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.Ports;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.SteleCluster;
import dev.stele.cli.dev.DevPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/** Measures clusters of growing size. A failure is reported in place of the result. */
final class GrowthRun {
  /** The number of watchers if it does not vary. */
  private static final int BASE_WATCHERS = 100;

  /** The number of nodes if it does not vary. */
  private static final int BASE_NODES = 3;

  private final GrowthPlan plan;
  private final Path launcher;
  private final Map<String, String> environment;
  private final Path directory;
  private final Ports ports;
  private final Consumer<String> progress;
  private final List<Finding> findings = new ArrayList<>();

  /**
   * @param launcher the script that starts servers
   * @param environment this process's variables; without {@code STELE_SERVER_HEAP} nodes have 512
   *     MB
   * @param directory for a cluster's data while it runs
   * @param progress receives a line for each step, on the caller's thread
   */
  GrowthRun(
      GrowthPlan plan,
      Path launcher,
      Map<String, String> environment,
      Path directory,
      Ports ports,
      Consumer<String> progress) {
    this.plan = plan;
    this.launcher = launcher.toAbsolutePath();
    this.environment = new HashMap<>(environment);
    this.environment.putIfAbsent("STELE_SERVER_HEAP", "512m");
    this.directory = directory.toAbsolutePath();
    this.ports = ports;
    this.progress = progress;
  }

  /**
   * Runs to the end, or until the calling thread is interrupted. Then it returns what was measured,
   * and leaves nothing running.
   */
  List<Finding> run() throws IOException {
    try {
      for (int nodes : plan.nodes()) {
        on(nodes, this::loads);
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
    void run(GrowthLoad load) throws IOException, InterruptedException;
  }

  private interface Measurement {
    Measured take() throws IOException, InterruptedException;
  }

  private void on(int nodes, Steps steps) throws IOException, InterruptedException {
    progress.accept("starting " + nodes + (nodes == 1 ? " node" : " nodes"));
    DevPlan layout =
        DevPlan.create(Files.createTempDirectory(directory, "data-"), nodes, ports.next());
    try (Cluster cluster = SteleCluster.start(launcher, environment, layout, Security.NONE);
        LoadRunner runner = new LoadRunner();
        GrowthLoad load = new GrowthLoad(cluster, layout, runner)) {
      load.fill(GrowthPlan.BASE_FACTS);
      for (Measure what : plan.warmup().isZero() ? List.<Measure>of() : GrowthLoad.LOADS) {
        Measured unusedCold = load.measure(what, plan.warmup().dividedBy(GrowthLoad.LOADS.size()));
      }
      steps.run(load);
    } catch (IOException | RuntimeException failure) {
      add(new Finding(Measure.PUT, nodes, 0, 0, Optional.empty(), problem(failure)));
    } finally {
      Folders.delete(layout.data());
    }
  }

  private void loads(GrowthLoad load) throws InterruptedException {
    for (Measure what : GrowthLoad.LOADS) {
      record(what, load, 0, () -> load.measure(what, plan.measured()));
    }
    record(Measure.WATCH, load, BASE_WATCHERS, () -> load.watch(BASE_WATCHERS, plan.measured()));
  }

  private void watchers(GrowthLoad load) throws InterruptedException {
    for (int watchers : plan.watchers()) {
      record(Measure.WATCH, load, watchers, () -> load.watch(watchers, plan.measured()));
    }
  }

  private void facts(GrowthLoad load) throws IOException, InterruptedException {
    for (int facts : plan.facts()) {
      progress.accept(String.format(Locale.ROOT, "writing up to %,d facts", facts));
      load.fill(facts);
      // Before the loads, which overwrite some facts repeatedly.
      record(Measure.DISK, load, 0, load::disk);
      loads(load);
    }
    record(Measure.RESTART, load, 0, load::restart);
  }

  private void record(Measure what, GrowthLoad load, int watchers, Measurement measurement)
      throws InterruptedException {
    try {
      add(
          new Finding(
              what, load.nodes(), load.facts(), watchers, Optional.of(measurement.take()), ""));
    } catch (IOException | RuntimeException failure) {
      add(
          new Finding(
              what, load.nodes(), load.facts(), watchers, Optional.empty(), problem(failure)));
    }
  }

  private void add(Finding finding) {
    findings.add(finding);
    progress.accept(String.join(", ", finding.cells()));
  }

  /** A failure after an interruption is caused by stopping, and is not reported. */
  private static String problem(Exception failure) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return String.valueOf(failure.getMessage());
  }
}
