// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.Ports;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Runs the turns of a comparison, one cluster at a time. A failure is reported in the rows that it
 * affects, and the run continues.
 */
final class Comparison {
  private static final int NODES = 3;

  private final Plan plan;
  private final Function<Cluster, Load> loads;
  private final Ports ports;
  private final Consumer<String> progress;
  private final List<Results.Sample> samples = new ArrayList<>();

  /** Generates and measures the load of the rows on one cluster. */
  interface Load extends AutoCloseable {
    /** Writes the keys that reads need, and then runs the loads of these steps. */
    void warmUp(List<Plan.Step> steps) throws IOException, InterruptedException;

    /**
     * @throws IOException when there is no result
     */
    Measured measure(Plan.Step step) throws IOException, InterruptedException;

    @Override
    void close();
  }

  /**
   * @param progress receives a line for each step, on the caller's thread
   */
  Comparison(Plan plan, Function<Cluster, Load> loads, Ports ports, Consumer<String> progress) {
    this.plan = plan;
    this.loads = loads;
    this.ports = ports;
    this.progress = progress;
  }

  /**
   * Runs to the end, or until the calling thread is interrupted. Then it returns what was measured,
   * and leaves nothing running.
   *
   * @param partial receives the results so far, between turns
   */
  Results run(Machine machine, Consumer<Results> partial) {
    List<Plan.Turn> turns = plan.turns();
    int done = 0;
    try {
      for (Plan.Turn turn : turns) {
        if (done > 0) {
          partial.accept(new Results(plan, machine, List.copyOf(samples), true));
        }
        say(turn, "starting cluster " + (done + 1) + " of " + turns.size());
        run(turn);
        done++;
      }
    } catch (InterruptedException asked) {
      progress.accept("interrupted: the results so far are kept");
    }
    Folders.deleteIfEmpty(plan.directory());
    return new Results(plan, machine, List.copyOf(samples), done < turns.size());
  }

  private void run(Plan.Turn turn) throws InterruptedException {
    Path directory = plan.directory().resolve(turn.name() + "-" + turn.round()).toAbsolutePath();
    int before = samples.size();
    try {
      try (Cluster cluster = start(turn, directory);
          Load load = loads.apply(cluster)) {
        turn.servers().describe().warnings().forEach(warning -> say(turn, "WARNING: " + warning));
        measure(turn, cluster, load);
      }
      if (samples.stream().skip(before).allMatch(sample -> sample.measured().isPresent())) {
        Folders.delete(directory);
        return;
      }
    } catch (IOException | RuntimeException failure) {
      String problem = problem(failure);
      say(turn, "failed: " + problem);
      turn.steps().stream()
          .skip(samples.size() - before)
          .forEach(step ->
              samples.add(new Results.Sample(turn.round(), step, Optional.empty(), problem)));
    }
    say(turn, "its logs are in " + directory);
  }

  private Cluster start(Plan.Turn turn, Path directory) throws IOException, InterruptedException {
    return turn.hasDelay()
        ? turn.servers().startApart(directory, ports.next(), NODES, Row.ROUND_TRIP)
        : turn.servers().start(directory, ports.next(), NODES, turn.security());
  }

  private void measure(Plan.Turn turn, Cluster cluster, Load load)
      throws IOException, InterruptedException {
    boolean warm = false;
    for (Plan.Step step : turn.steps()) {
      if (!warm && step.row().stage() != Row.Stage.BEFORE_WARMUP) {
        warm = true;
        say(turn, "warming up");
        load.warmUp(turn.steps());
        requireAlive(cluster, "the warm-up");
      }
      Results.Sample sample;
      try {
        sample = new Results.Sample(turn.round(), step, Optional.of(load.measure(step)), "");
      } catch (IOException | RuntimeException failure) {
        sample = new Results.Sample(turn.round(), step, Optional.empty(), problem(failure));
      }
      requireAlive(cluster, step.row().id());
      samples.add(sample);
      Cell cell = new Cell(sample.measured().stream().toList(), sample.problem());
      say(
          turn,
          step.contender().name()
              + ", "
              + step.row().id()
              + " ("
              + step.row().unit.text
              + "): "
              + Grid.text(step.row(), cell));
    }
  }

  private static void requireAlive(Cluster cluster, String during) throws IOException {
    int dead = cluster.pids().indexOf(0L);
    if (dead >= 0) {
      throw new IOException("node " + dead + " died in " + during);
    }
  }

  /** A failure after an interruption is caused by stopping, and is not reported. */
  private static String problem(Exception failure) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return failure instanceof IOException
        ? String.valueOf(failure.getMessage())
        : failure.toString();
  }

  private void say(Plan.Turn turn, String what) {
    progress.accept(
        "round " + turn.round() + "/" + plan.rounds() + ", " + turn.name() + ": " + what);
  }
}
