// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.ClusterRun.Drive;
import dev.stele.bench.compare.ClusterRun.Step;
import dev.stele.bench.compare.Machine.Processes;
import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Results.Sample;
import dev.stele.bench.compare.Results.Warmup;
import dev.stele.bench.compare.Row.Figure;
import dev.stele.bench.compare.Runner.Bench.Load;
import dev.stele.bench.compare.Runner.Bench.Session;
import dev.stele.bench.load.Driver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs the turns of a comparison, one cluster at a time. A failure is reported in the rows that it
 * affects, and the run continues with the next turn.
 */
public final class Runner {
  private final Plan plan;
  private final List<Contender> contenders;
  private final Bench bench;
  private final Machine machine;
  private final Ports ports;
  private final Consumer<String> progress;
  private final List<Sample> samples = new ArrayList<>();

  /**
   * A comparison that {@link #run} starts.
   *
   * @param ports where the clusters listen
   * @param progress receives a line for each step, on the caller's thread
   */
  public Runner(
      Plan plan,
      List<Contender> contenders,
      Bench bench,
      Machine machine,
      Ports ports,
      Consumer<String> progress) {
    this.plan = plan;
    this.contenders = List.copyOf(contenders);
    this.bench = bench;
    this.machine = machine;
    this.ports = ports;
    this.progress = progress;
  }

  /**
   * Runs to the end, or until the calling thread is interrupted. Then it returns what was measured,
   * and leaves nothing running.
   *
   * @param partial receives the results so far, between turns
   */
  public Results run(Consumer<Results> partial) {
    List<ClusterRun> turns = plan.turns(contenders);
    announce(turns);
    boolean cut = false;
    try {
      for (int i = 0; i < turns.size(); i++) {
        stopIfAsked();
        if (i > 0) {
          partial.accept(results(turns, true));
        }
        ClusterRunner turn =
            new ClusterRunner(plan, turns.subList(i, turns.size()), bench, progress);
        try {
          turn.run(ports);
        } finally {
          samples.addAll(turn.samples());
        }
      }
    } catch (InterruptedException asked) {
      progress.accept("interrupted: the results so far are kept");
      cut = true;
    }
    Folders.deleteIfEmpty(plan.directory());
    return results(turns, cut);
  }

  private Results results(List<ClusterRun> turns, boolean cut) {
    // Some contenders know their settings only after their run.
    List<Column> columns = contenders.stream().map(contender -> column(contender, turns)).toList();
    return new Results(plan, machine, columns, samples, cut);
  }

  /** Ignores failures after an interruption: they are caused by stopping. */
  static void stopIfAsked() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  private Column column(Contender contender, List<ClusterRun> turns) {
    Optional<String> missing = contender.missing();
    boolean there = missing.isEmpty();
    return new Column(
        contender.name(),
        missing,
        there ? contender.version() : "",
        there ? contender.settings() : List.of(),
        contender.warnings(),
        plan.rows(contender, contenders),
        turns.stream()
            .filter(turn -> turn.isOf(contender))
            .findFirst()
            .map(turn -> new Warmup(plan.times().warmup(), turn.othersThan(contender)))
            .orElse(Warmup.NONE));
  }

  private void announce(List<ClusterRun> turns) {
    for (Contender contender : contenders) {
      progress.accept(
          contender.name()
              + ": "
              + contender
                  .missing()
                  .map(why -> "skipped: " + why)
                  .orElseGet(() -> plan.rows(contender, contenders).size() + " rows"));
    }
    progress.accept(
        String.format(
            Locale.ROOT,
            "%d turns in %d %s, about %d minutes",
            turns.size(),
            plan.rounds(),
            plan.rounds() == 1 ? "round" : "rounds",
            Math.max(1, Math.round(plan.estimate(turns).toSeconds() / 60.0))));
  }

  /** Runs one turn: a cluster, and all contenders on it. Used by one thread. */
  static final class ClusterRunner {
    private static final int CONNECTIONS = 4;

    private final Plan plan;
    private final List<ClusterRun> left;
    private final ClusterRun turn;
    private final Bench bench;
    private final Consumer<String> progress;
    private final List<Sample> samples = new ArrayList<>();

    /**
     * A turn that {@link #run} starts.
     *
     * @param left this turn and those after it
     */
    ClusterRunner(Plan plan, List<ClusterRun> left, Bench bench, Consumer<String> progress) {
      this.plan = plan;
      this.left = left;
      this.turn = left.get(0);
      this.bench = bench;
      this.progress = progress;
    }

    /** The results so far. */
    List<Sample> samples() {
      return samples;
    }

    /** Runs the turn; failures are reported in the rows. */
    void run(Ports ports) throws InterruptedException {
      Path directory = plan.directory().resolve(Names.id(turn.name()) + "-" + turn.round());
      say(turn.name(), "starting, " + minutes(0) + " left");
      boolean kept = true;
      try {
        Files.createDirectories(directory);
        try (Cluster cluster = turn.starter().start(directory, ports.next());
            Clients clients = new Clients(cluster)) {
          turn.starter().warnings().forEach(warning -> say(turn.name(), "WARNING: " + warning));
          kept = !use(clients);
        }
        if (!kept) {
          Folders.delete(directory);
        }
      } catch (IOException | RuntimeException failure) {
        Runner.stopIfAsked();
        say(turn.name(), "failed: " + text(failure));
        turn.drives().forEach(drive -> failRest(drive, text(failure)));
      }
      if (kept) {
        say(turn.name(), "its logs are in " + directory);
      }
    }

    /** Returns whether it succeeded. */
    private boolean use(Clients clients) throws InterruptedException {
      boolean well = connect(clients);
      if (clients.sessions.isEmpty()) {
        return false;
      }
      boolean warm = false;
      for (int done = 0; done < turn.steps().size(); done++) {
        Step step = turn.steps().get(done);
        if (!warm && !step.row().isFirst()) {
          warm = true;
          well &= warmUp(clients);
          if (diedWarmingUp(clients.cluster)) {
            return false;
          }
        }
        Session session = clients.sessions.get(step.drive());
        if (session != null) {
          well &= measure(step, session, done);
          if (died(step, clients.cluster)) {
            return false;
          }
          if (step.row() == Row.FIRST_TERM) {
            // The clients would keep sending through the former leader, which is slower.
            clients.close();
            well &= connect(clients);
            if (clients.sessions.isEmpty()) {
              return false;
            }
          }
        }
      }
      return well;
    }

    /** A contender that cannot connect has no results; the others continue. */
    private boolean connect(Clients clients) throws InterruptedException {
      boolean well = true;
      for (Drive drive : turn.drives()) {
        try {
          clients.connect(drive);
        } catch (IOException | RuntimeException failure) {
          Runner.stopIfAsked();
          say(drive.name(), "cannot connect: " + text(failure));
          failRest(drive, text(failure));
          well = false;
        }
      }
      return well;
    }

    private boolean warmUp(Clients clients) throws InterruptedException {
      List<Load> loads =
          turn.drives().stream()
              .filter(clients.sessions::containsKey)
              .map(drive -> new Load(clients.sessions.get(drive), drive.rows()))
              .toList();
      say(turn.name(), "warming up for " + plan.times().warmup().toSeconds() + " s");
      try {
        bench.warmUp(loads, plan.times().warmup());
        return true;
      } catch (IOException | RuntimeException failure) {
        Runner.stopIfAsked();
        // The rows are measured anyway.
        say(turn.name(), "the warm-up failed: " + text(failure));
        return false;
      }
    }

    private boolean diedWarmingUp(Cluster cluster) {
      Optional<String> death = Processes.death(cluster);
      death.ifPresent(
          problem -> turn.drives().forEach(drive -> failRest(drive, problem + " in the warm-up")));
      return death.isPresent();
    }

    private boolean measure(Step step, Session session, int done) throws InterruptedException {
      String name = step.drive().name();
      Row row = step.row();
      try {
        Measured measured = bench.measure(session, row);
        samples.add(Sample.measured(turn.round(), name, row, measured));
        say(name, Lines.of(row, measured) + " (" + minutes(done + 1) + " left)");
        return true;
      } catch (IOException | RuntimeException failure) {
        Runner.stopIfAsked();
        String problem = Processes.death(session.cluster()).orElseGet(() -> text(failure));
        samples.add(Sample.failed(turn.round(), name, row, problem));
        say(name, row.title() + ": " + problem);
        return false;
      }
    }

    /** Whether a node exited during this step; if so, the remaining rows report that. */
    private boolean died(Step step, Cluster cluster) {
      Optional<String> death = Processes.death(cluster);
      if (death.isEmpty()) {
        return false;
      }
      String problem = death.get() + " in " + step.row().id();
      for (Drive drive : turn.drives()) {
        boolean own = drive.equals(step.drive());
        failRest(drive, own ? problem : problem + " of " + step.drive().name());
      }
      return true;
    }

    /** Reports {@code problem} in the rows that were not measured in this turn. */
    private void failRest(Drive drive, String problem) {
      for (Row row : drive.rows()) {
        boolean told =
            samples.stream()
                .anyMatch(sample -> sample.contender().equals(drive.name()) && sample.row() == row);
        if (!told) {
          samples.add(Sample.failed(turn.round(), drive.name(), row, problem));
        }
      }
    }

    /** The remaining time after some steps, roughly. */
    private String minutes(int stepsDone) {
      long seconds = plan.estimate(left).toSeconds();
      if (stepsDone > 0) {
        seconds -= plan.times().estimateAround().toSeconds();
      }
      for (Step step : turn.steps().subList(0, stepsDone)) {
        seconds -= plan.times().estimate(step.row()).toSeconds();
      }
      return seconds < TimeUnit.MINUTES.toSeconds(2) ? seconds + " s" : seconds / 60 + " min";
    }

    private void say(String name, String what) {
      progress.accept("round " + turn.round() + "/" + plan.rounds() + ", " + name + ": " + what);
    }

    private static String text(Throwable failure) {
      String message = failure.getMessage();
      return message == null ? failure.getClass().getSimpleName() : message;
    }

    /** The clients of the turn. */
    private static final class Clients implements AutoCloseable {
      private final Cluster cluster;
      private final Map<Drive, Session> sessions = new HashMap<>();

      Clients(Cluster cluster) {
        this.cluster = cluster;
      }

      void connect(Drive drive) throws IOException {
        Driver driver = drive.contender().connect(cluster, CONNECTIONS);
        sessions.put(drive, new Session(cluster, driver));
      }

      /** Closes all clients, even if one of them fails. */
      @Override
      public void close() {
        RuntimeException trouble = null;
        for (Session session : sessions.values()) {
          try {
            session.driver().close();
          } catch (RuntimeException failure) {
            trouble = failure;
          }
        }
        sessions.clear();
        if (trouble != null) {
          throw trouble;
        }
      }
    }
  }

  /** Formats a result as one line. */
  static final class Lines {
    private Lines() {}

    static String of(Row row, Measured measured) {
      StringBuilder line = new StringBuilder(row.title()).append(": ");
      if (row.figure() != Figure.P50_MILLIS && row.figure() != Figure.P99_MILLIS) {
        line.append(value(row.figure(), measured.value())).append(' ').append(row.figure().unit());
        line.append(measured.latency().p99Micros() > 0 ? ", " : "");
      }
      if (measured.latency().p99Micros() > 0) {
        line.append(
            String.format(
                Locale.ROOT,
                "p50 %.2f ms, p99 %.2f ms",
                measured.latency().p50Micros() / 1e3,
                measured.latency().p99Micros() / 1e3));
      }
      if (measured.errors() > 0) {
        line.append(String.format(Locale.ROOT, ", %,d errors", measured.errors()));
      }
      if (!measured.note().isEmpty()) {
        line.append(", ").append(measured.note());
      }
      return line.toString();
    }

    private static String value(Figure figure, double value) {
      boolean fraction = !figure.moreIsBetter() && value < 100;
      return String.format(Locale.ROOT, fraction ? "%.2f" : "%,.0f", value);
    }
  }

  /** Generates and measures the load of the rows. */
  interface Bench {
    /**
     * A running contender.
     *
     * @param driver its client
     */
    record Session(Cluster cluster, Driver driver) {}

    /** A contender, and the rows that it will be measured in. */
    record Load(Session session, List<Row> rows) {
      /** Copies the list. */
      public Load {
        rows = List.copyOf(rows);
      }
    }

    /**
     * Writes the keys that reads need, and then runs the loads of all rows.
     *
     * @param loads all on one cluster; they share the time. At least one
     * @throws IOException when the keys cannot be written, or when a load failed; the others were
     *     still run
     */
    void warmUp(List<Load> loads, Duration duration) throws IOException, InterruptedException;

    /**
     * Measures a row.
     *
     * @throws IOException when there is no result
     */
    Measured measure(Session session, Row row) throws IOException, InterruptedException;
  }
}
