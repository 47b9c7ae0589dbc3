// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.ClusterRun.Drive;
import dev.stele.bench.compare.ClusterRun.Step;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The settings of a comparison.
 *
 * @param rounds how many turns each contender has
 * @param rows the rows to measure
 * @param directory for the clusters' data while they run
 * @param abridged whether to save time: the slowest rows run in the first round only, and a
 *     cluster's further clients run only the main rows
 */
public record Plan(Times times, int rounds, List<Row> rows, Path directory, boolean abridged) {
  /** The maximum number of rounds. */
  public static final int ROUNDS_MAX = 20;

  private static final Set<Row> SLOWEST = Set.of(Row.FIRST_TERM, Row.RESTART);
  private static final Set<Row> MAIN =
      Set.of(
          Row.PUT_1,
          Row.PUT_64,
          Row.PUT_512,
          Row.GET_64,
          Row.TXN_64,
          Row.WATCH_DELAY,
          Row.KUBE_CREATE,
          Row.KUBE_LIST,
          Row.KUBE_CACHE);

  /** Checks the ranges; the exception message is shown to the user. */
  public Plan {
    if (rounds < 1 || rounds > ROUNDS_MAX) {
      throw new IllegalArgumentException(
          "rounds must be between 1 and " + ROUNDS_MAX + ", but is " + rounds);
    }
    if (rows.isEmpty()) {
      throw new IllegalArgumentException("no row is selected");
    }
    rows = List.copyOf(rows);
  }

  /**
   * The turns, in the order A B C A B C. Contenders of the same cluster share a turn. The baselines
   * have one turn, at the end of the first round.
   */
  List<ClusterRun> turns(List<Contender> contenders) {
    List<ClusterRun> turns = new ArrayList<>();
    for (int round = 1; round <= rounds; round++) {
      add(turns, contenders, round, false);
      if (round == 1) {
        add(turns, contenders, round, true);
      }
    }
    return turns;
  }

  private void add(List<ClusterRun> turns, List<Contender> contenders, int round, boolean limits) {
    Map<String, List<Drive>> clusters = new LinkedHashMap<>();
    for (Contender contender : contenders) {
      List<Row> able =
          rows(contender, contenders).stream()
              .filter(row -> round == 1 || !abridged || !SLOWEST.contains(row))
              .toList();
      if (Names.isLimit(contender.name()) == limits
          && contender.missing().isEmpty()
          && !able.isEmpty()) {
        clusters
            .computeIfAbsent(contender.cluster(), name -> new ArrayList<>())
            .add(new Drive(contender, able));
      }
    }
    clusters.values().forEach(drives -> turns.add(new ClusterRun(round, drives)));
  }

  /** The rows of one of {@code all} contenders. */
  List<Row> rows(Contender contender, List<Contender> all) {
    boolean further =
        all.stream()
            .takeWhile(other -> other != contender)
            .anyMatch(other -> other.cluster().equals(contender.cluster()));
    boolean limit = Names.isLimit(contender.name());
    return rows.stream()
        .filter(row -> contender.abilities().contains(row.needed()))
        .filter(row -> !limit || row.kind() == Row.Kind.PUT)
        .filter(row -> !further || (abridged ? MAIN.contains(row) : !row.isPerCluster()))
        .filter(
            row -> !(row.isFault() || row.isFirst()) || !contender.name().equals(Names.STELE_RAW))
        // The new client of these rows does not support TLS.
        .filter(row -> !row.isFirst() || !Names.isSecured(contender.name()))
        .toList();
  }

  /** How long these turns take, roughly. */
  Duration estimate(List<ClusterRun> turns) {
    Duration sum = Duration.ZERO;
    for (ClusterRun turn : turns) {
      sum = sum.plus(times.estimateAround());
      for (Step step : turn.steps()) {
        sum = sum.plus(times.estimate(step.row()));
      }
    }
    return sum;
  }
}
