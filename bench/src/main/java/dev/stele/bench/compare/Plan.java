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

/**
 * The settings of a comparison.
 *
 * @param rounds how many turns each contender has
 * @param rows the rows to measure
 * @param directory for the clusters' data while they run
 */
public record Plan(Times times, int rounds, List<Row> rows, Path directory) {
  /** The most rounds. */
  public static final int ROUNDS_MAX = 20;

  /** Checks the ranges; the message of the exception is for people. */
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
      List<Row> able = rows(contender);
      if (Names.isLimit(contender.name()) == limits
          && contender.missing().isEmpty()
          && !able.isEmpty()) {
        clusters
            .computeIfAbsent(contender.cluster(), name -> new ArrayList<>())
            .add(new Drive(contender, able));
      }
    }
    clusters.values().forEach(drives -> turns.add(new ClusterRun(round, drives, limits)));
  }

  /** The rows that this contender supports. */
  List<Row> rows(Contender contender) {
    boolean limit = Names.isLimit(contender.name());
    return rows.stream()
        .filter(row -> contender.abilities().contains(row.needed()))
        .filter(row -> !limit || row.kind() == Row.Kind.PUT)
        // These servers are those of the other client, which measures their start and their kills.
        .filter(row -> !(row.isFault() || row.isFirst()) || !isSecond(contender))
        // The new client of these rows knows no TLS.
        .filter(row -> !row.isFirst() || !Names.isSecured(contender.name()))
        .toList();
  }

  private static boolean isSecond(Contender contender) {
    return contender.name().equals(Names.STELE_RAW);
  }

  /** How long these turns take, roughly. */
  Duration estimate(List<ClusterRun> turns) {
    Duration sum = Duration.ZERO;
    for (ClusterRun turn : turns) {
      sum = sum.plus(times.estimateAround(turn));
      for (Step step : turn.steps()) {
        sum = sum.plus(times.estimate(step.row()));
      }
    }
    return sum;
  }
}
