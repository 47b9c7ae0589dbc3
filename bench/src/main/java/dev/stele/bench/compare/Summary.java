// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Cell.Figures;
import dev.stele.bench.compare.Goal.Mark;
import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.Results.Sample;
import dev.stele.bench.compare.Row.Figure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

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
    return row.title(results.plan().times().restartKeys());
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

  /** A contender's results for a row, if it has any. */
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
   * The verdict on one of Stele's rows: the worst mark among its goals against all peers. The row
   * falls short if a p99 is higher than a peer's. Empty without a goal or without results.
   */
  public Optional<Mark> verdict(Row row, String subject) {
    Optional<Mark> byOwnBound =
        figures(row, subject)
            .filter(found -> Goal.LIMITS.containsKey(row))
            .map(found -> exceedsLimit(row, found) ? Mark.SHORT : Mark.REACHED);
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

  private static boolean exceedsLimit(Row row, Figures figures) {
    return figures.median() > Goal.LIMITS.getOrDefault(row, Double.MAX_VALUE);
  }

  /** Why the results may mislead, a sentence each. */
  List<String> warnings() {
    List<String> warnings = new ArrayList<>();
    for (Column column : results.columns()) {
      column.warnings().forEach(warning -> warnings.add(column.name() + ": " + warning));
      Duration warmup = column.warmup().duration();
      boolean slowToWarm = column.name().equals(Names.ZOOKEEPER) || Names.isLimit(column.name());
      if (slowToWarm && !warmup.isZero() && warmup.toMinutes() == 0) {
        warnings.add(column.name() + ": its JVMs may still be compiling; use --warmup-seconds 100");
      }
    }
    return warnings;
  }

  /** The peers that were selected. */
  List<String> peers() {
    return results.columns().stream().map(Column::name).filter(PEERS::contains).toList();
  }

  /** The ratios of all rows. */
  public List<Ratio> ratios() {
    List<Ratio> ratios = new ArrayList<>();
    for (Row row : rows()) {
      for (String subject : Names.SUBJECTS) {
        for (String peer : PEERS) {
          ratio(row, subject, peer).ifPresent(ratios::add);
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
    for (Row row : rows()) {
      figures(row, Names.STELE)
          .filter(figures -> exceedsLimit(row, figures))
          .map(
              figures ->
                  String.format(
                      Locale.ROOT,
                      "%s: %,.0f %s, must be at most %,.0f",
                      row.title(),
                      figures.median(),
                      row.figure().unit(),
                      Goal.LIMITS.get(row)))
          .ifPresent(found::add);
    }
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
}
