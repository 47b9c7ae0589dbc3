// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static dev.stele.bench.compare.Plan.Names.ETCD;
import static dev.stele.bench.compare.Plan.Names.STELE;
import static dev.stele.bench.compare.Plan.Names.STELE_RAW;
import static dev.stele.bench.compare.Plan.Names.ZOOKEEPER;

import dev.stele.bench.compare.Plan.Names;
import dev.stele.bench.compare.ReportFiles.Texts;
import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Results.Median;
import dev.stele.bench.compare.Results.Sample;
import dev.stele.bench.compare.Row.Figure;
import dev.stele.bench.compare.Summary.Cell.Figures;
import dev.stele.bench.compare.Summary.Goal.Mark;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/** The medians of a comparison, and their ratios and goals. */
public final class Summary {
  /** The systems that Stele is compared with. */
  public static final List<String> PEERS = List.of(Names.ETCD, Names.ZOOKEEPER);

  private final Results results;

  /** A summary of these results. */
  public Summary(Results results) {
    this.results = results;
  }

  /** The results that it summarises. */
  public Results results() {
    return results;
  }

  /** The rows of the comparison. */
  public List<Row> rows() {
    return results.plan().rows();
  }

  /** A row's title in tables. */
  public String title(Row row) {
    return row.title(results.plan().times());
  }

  /** The cell of a contender in a row; empty if it does not support the row. */
  public Optional<Cell> cell(Row row, Column column) {
    if (!column.rows().contains(row)) {
      return Optional.empty();
    }
    if (column.missing().isPresent()) {
      return Optional.of(Cell.missing(column.missing().get()));
    }
    List<Sample> samples =
        results.samples().stream()
            .filter(sample -> sample.row() == row && sample.contender().equals(column.name()))
            .toList();
    return Optional.of(Cell.of(samples));
  }

  /** A contender's figures of a row, if it has any. */
  public Optional<Figures> figures(Row row, String contender) {
    return results.columns().stream()
        .filter(column -> column.name().equals(contender))
        .findFirst()
        .flatMap(column -> cell(row, column))
        .flatMap(Cell::figures);
  }

  /** Stele's median divided by a peer's, if both have one. */
  public Optional<Ratio> ratio(Row row, String subject, String peer) {
    Optional<Figures> ours = figures(row, subject);
    Optional<Figures> theirs = figures(row, peer).filter(found -> found.median() > 0);
    if (ours.isEmpty() || theirs.isEmpty()) {
      return Optional.empty();
    }
    double value = ours.get().median() / theirs.get().median();
    return Optional.of(new Ratio(row, subject, peer, value, Goal.of(row, subject, peer)));
  }

  /** Stele's p99 and a peer's, if both rows have one. */
  public Optional<Tail> tail(Row row, String subject, String peer) {
    if (row.figure() == Figure.P99_MILLIS) {
      return Optional.empty();
    }
    double ours = figures(row, subject).map(Figures::p99Millis).orElse(0.0);
    double theirs = figures(row, peer).map(Figures::p99Millis).orElse(0.0);
    return ours > 0 && theirs > 0
        ? Optional.of(new Tail(row, subject, peer, ours, theirs))
        : Optional.empty();
  }

  /**
   * The verdict on a row of Stele's: the worst of its goals against all peers, and short if a p99
   * is higher than a peer's. Empty without a goal or without figures.
   */
  public Optional<Mark> verdict(Row row, String subject) {
    Optional<Mark> byOwnBound =
        figures(row, subject)
            .filter(found -> row == Row.MEMORY)
            .map(memory -> isTooMuch(memory) ? Mark.SHORT : Mark.REACHED);
    List<Mark> tails =
        PEERS.stream().flatMap(peer -> tail(row, subject, peer).stream()).map(Tail::mark).toList();
    if (tails.contains(Mark.SHORT) || byOwnBound.equals(Optional.of(Mark.SHORT))) {
      return Optional.of(Mark.SHORT);
    }
    return PEERS.stream()
        .flatMap(peer -> ratio(row, subject, peer).flatMap(Ratio::mark).stream())
        .max(Comparator.naturalOrder())
        .or(() -> tails.stream().findFirst())
        .or(() -> byOwnBound);
  }

  private static boolean isTooMuch(Figures memory) {
    return memory.median() > Goal.MEMORY_MAX_MEGABYTES;
  }

  /** The ratios of all rows; those of the client with one RPC a call only if it has a goal. */
  public List<Ratio> ratios() {
    List<Ratio> ratios = new ArrayList<>();
    for (Row row : rows()) {
      for (String subject : List.of(Names.STELE, Names.STELE_RAW)) {
        for (String peer : PEERS) {
          if (subject.equals(Names.STELE) || Goal.of(row, subject, peer).isPresent()) {
            ratio(row, subject, peer).ifPresent(ratios::add);
          }
        }
      }
    }
    return ratios;
  }

  /** The goals that were missed, a sentence each; without rows that were not measured. */
  public List<String> shortfalls() {
    List<String> found = new ArrayList<>();
    for (Ratio ratio : ratios()) {
      if (ratio.mark().filter(mark -> mark == Mark.SHORT).isPresent()) {
        found.add(
            String.format(
                Locale.ROOT,
                "%s, %s: %s of %s's, must be %s",
                title(ratio.row()),
                ratio.subject(),
                Texts.times(ratio.value()),
                ratio.peer(),
                Texts.bound(ratio.row(), ratio.goal().orElseThrow().must())));
      }
    }
    for (Ratio ratio : ratios()) {
      tail(ratio.row(), ratio.subject(), ratio.peer())
          .filter(tail -> tail.mark() == Mark.SHORT)
          .map(Summary::shortfall)
          .ifPresent(found::add);
    }
    figures(Row.MEMORY, Names.STELE)
        .filter(Summary::isTooMuch)
        .ifPresent(
            memory ->
                found.add(
                    String.format(
                        Locale.ROOT,
                        "%s: %,.0f MB, must be at most %,.0f",
                        Row.MEMORY.title(),
                        memory.median(),
                        Goal.MEMORY_MAX_MEGABYTES)));
    return found;
  }

  private static String shortfall(Tail tail) {
    return String.format(
        Locale.ROOT,
        "%s, %s: p99 %s ms, %s's is %s ms",
        tail.row().title(),
        tail.subject(),
        Texts.number(tail.oursMillis()),
        tail.peer(),
        Texts.number(tail.theirsMillis()));
  }

  /**
   * A contender's results of a row, over all rounds.
   *
   * @param figures empty if no round has a figure
   * @param problem why rounds have none, the first reason; empty if all have one
   */
  public record Cell(Optional<Figures> figures, String problem) {
    /**
     * The figures of the rounds; medians unless stated otherwise.
     *
     * @param median in the unit of the row's figure, like {@code min} and {@code max}
     * @param rounds with a figure
     * @param p50Millis of latencies; 0 if the row has none
     * @param p99Millis the same
     * @param errors in all rounds
     * @param cpuMicros CPU time of nodes and load for an operation; 0 if the row counts none
     * @param note the first round's; may be empty
     */
    public record Figures(
        double median,
        double min,
        double max,
        int rounds,
        double p50Millis,
        double p99Millis,
        long errors,
        double serverCpuSeconds,
        double loadCpuSeconds,
        double cpuMicros,
        String note) {}

    static Cell missing(String why) {
      return new Cell(Optional.empty(), why);
    }

    static Cell of(List<Sample> samples) {
      List<Measured> measured =
          samples.stream().flatMap(sample -> sample.measured().stream()).toList();
      String problem =
          samples.stream()
              .map(Sample::problem)
              .filter(text -> !text.isEmpty())
              .findFirst()
              .orElse(measured.isEmpty() ? "not measured" : "");
      return new Cell(measured.isEmpty() ? Optional.empty() : Optional.of(over(measured)), problem);
    }

    private static Figures over(List<Measured> rounds) {
      return new Figures(
          median(rounds, Measured::value),
          rounds.stream().mapToDouble(Measured::value).min().orElseThrow(),
          rounds.stream().mapToDouble(Measured::value).max().orElseThrow(),
          rounds.size(),
          median(rounds, each -> each.latency().p50Micros() / 1e3),
          median(rounds, each -> each.latency().p99Micros() / 1e3),
          rounds.stream().mapToLong(Measured::errors).sum(),
          median(rounds, Measured::serverCpuSeconds),
          median(rounds, Measured::loadCpuSeconds),
          median(rounds, Cell::cpuMicros),
          rounds.stream().map(Measured::note).filter(n -> !n.isEmpty()).findFirst().orElse(""));
    }

    private static double cpuMicros(Measured round) {
      double seconds = round.serverCpuSeconds() + round.loadCpuSeconds();
      return round.operations() == 0 ? 0 : seconds * 1e6 / round.operations();
    }

    private static double median(List<Measured> rounds, ToDoubleFunction<Measured> figure) {
      return Median.of(rounds.stream().mapToDouble(figure).boxed().toList());
    }
  }

  /**
   * The ratio of Stele's median to a peer's.
   *
   * @param subject which of Stele's contenders
   * @param value Stele's divided by the peer's
   * @param goal its goal, if there is one
   */
  public record Ratio(Row row, String subject, String peer, double value, Optional<Goal> goal) {
    /** Whether it reaches its goal, if there is one. */
    public Optional<Mark> mark() {
      return goal.map(set -> set.mark(value));
    }
  }

  /**
   * Stele's p99 and a peer's. The goal is that Stele's is not higher.
   *
   * @param subject which of Stele's contenders
   * @param oursMillis above 0, like {@code theirsMillis}
   */
  public record Tail(Row row, String subject, String peer, double oursMillis, double theirsMillis) {
    /** Stele's divided by the peer's. */
    public double ratio() {
      return oursMillis / theirsMillis;
    }

    /** Whether it reaches the goal. */
    public Mark mark() {
      return oursMillis <= theirsMillis ? Mark.REACHED : Mark.SHORT;
    }
  }

  /**
   * A goal for Stele's figure, as a multiple of a peer's.
   *
   * @param subject which of Stele's contenders
   * @param must the required ratio: at least, or at most if less is better
   * @param aim the desired ratio
   */
  public record Goal(Row row, String subject, String peer, double must, double aim) {
    /** The most megabytes of a node after the put rows. */
    public static final double MEMORY_MAX_MEGABYTES = 512;

    /** All goals. */
    public static final List<Goal> ALL =
        List.of(
            new Goal(Row.FIRST_PUTS, STELE, ETCD, 1.2, 0.9),
            new Goal(Row.PUT_512, STELE, ETCD, 2.5, 4),
            new Goal(Row.PUT_512, STELE, ZOOKEEPER, 2.3, 4),
            new Goal(Row.PUT_512, STELE_RAW, ETCD, 1.5, 2),
            new Goal(Row.PUT_512, STELE_RAW, ZOOKEEPER, 1.2, 1.6),
            new Goal(Row.PUT_64, STELE, ETCD, 2, 3),
            new Goal(Row.PUT_64, STELE, ZOOKEEPER, 1.3, 2),
            new Goal(Row.PUT_1, STELE, ETCD, 1.0, 0.8),
            new Goal(Row.PUT_1, STELE, ZOOKEEPER, 1.4, 1.0),
            new Goal(Row.GET_64, STELE, ETCD, 2.5, 4),
            new Goal(Row.GET_64, STELE, ZOOKEEPER, 2, 3),
            new Goal(Row.GET_512, STELE, ETCD, 4, 6),
            new Goal(Row.GET_512, STELE, ZOOKEEPER, 4, 6),
            new Goal(Row.LOCAL_GET_64, STELE, ETCD, 3, 5),
            new Goal(Row.LOCAL_GET_64, STELE, ZOOKEEPER, 2, 3),
            new Goal(Row.MIX_64, STELE, ETCD, 2, 3),
            new Goal(Row.MIX_64, STELE, ZOOKEEPER, 1.1, 1.5),
            new Goal(Row.TXN_64, STELE, ETCD, 2, 3),
            new Goal(Row.WATCH_DELAY, STELE, ETCD, 1.0, 0.5),
            new Goal(Row.WATCH_DELAY, STELE, ZOOKEEPER, 1.0, 0.5),
            new Goal(Row.WATCH_RATE, STELE, ETCD, 1.5, 3),
            new Goal(Row.CLAIMS, STELE, ETCD, 5, 10),
            new Goal(Row.CLAIMS_SPREAD, STELE, ETCD, 5, 10),
            new Goal(Row.FAILOVER, STELE, ETCD, 0.8, 0.5),
            new Goal(Row.FAILOVER, STELE, ZOOKEEPER, 1.2, 0.8),
            new Goal(Row.MEMORY, STELE, ETCD, 1.5, 1.0),
            new Goal(Row.RESTART, STELE, ETCD, 1.0, 0.5),
            new Goal(Row.RESTART, STELE, ZOOKEEPER, 1.0, 0.5));

    /** The goal for these, if there is one. */
    public static Optional<Goal> of(Row row, String subject, String peer) {
      return ALL.stream()
          .filter(goal -> goal.row() == row)
          .filter(goal -> goal.subject().equals(subject) && goal.peer().equals(peer))
          .findFirst();
    }

    /** Whether a ratio reaches the goal. */
    public Mark mark(double ratio) {
      if (reaches(ratio, aim)) {
        return Mark.AIM_REACHED;
      }
      return reaches(ratio, must) ? Mark.REACHED : Mark.SHORT;
    }

    private boolean reaches(double ratio, double bound) {
      return row.figure().moreIsBetter() ? ratio >= bound : ratio <= bound;
    }

    /** How far a goal is reached, from the best to the worst. */
    public enum Mark {
      AIM_REACHED("aim reached"),
      REACHED("reached"),
      SHORT("SHORT");

      private final String text;

      Mark(String text) {
        this.text = text;
      }

      /** Its text in tables. */
      public String text() {
        return text;
      }
    }
  }
}
