// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Spread;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The results of a comparison.
 *
 * @param samples in the order in which they were measured
 * @param cut whether it was ended early
 */
public record Results(
    Plan plan, Machine machine, List<Column> columns, List<Results.Sample> samples, boolean cut) {
  /** Copies the lists. */
  public Results {
    columns = List.copyOf(columns);
    samples = List.copyOf(samples);
  }

  /**
   * A contender.
   *
   * @param missing why it was not run; empty if it was
   * @param version as the program prints it; empty if it is missing
   * @param warnings why its results may mislead
   * @param rows the rows that it supports
   * @param warmup before its rows
   */
  public record Column(
      String name,
      Optional<String> missing,
      String version,
      List<String> settings,
      List<String> warnings,
      List<Row> rows,
      Warmup warmup) {
    /** Copies the lists. */
    public Column {
      settings = List.copyOf(settings);
      warnings = List.copyOf(warnings);
      rows = List.copyOf(rows);
    }
  }

  /**
   * The warm-up of a cluster in each turn.
   *
   * @param duration zero for a contender that was not run
   * @param others contenders on the same cluster, which share the time
   */
  public record Warmup(Duration duration, List<String> others) {
    /** For a contender that was not run. */
    public static final Warmup NONE = new Warmup(Duration.ZERO, List.of());

    /** Copies the list. */
    public Warmup {
      others = List.copyOf(others);
    }
  }

  /**
   * One row of one contender in one round.
   *
   * @param measured empty if it could not be measured
   * @param problem why it could not be measured; empty if it could
   */
  public record Sample(
      int round, String contender, Row row, Optional<Measured> measured, String problem) {
    static Sample measured(int round, String contender, Row row, Measured measured) {
      return new Sample(round, contender, row, Optional.of(measured), "");
    }

    static Sample failed(int round, String contender, Row row, String problem) {
      return new Sample(round, contender, row, Optional.empty(), problem);
    }
  }

  /**
   * The result of one row in one turn.
   *
   * @param value in the row's unit
   * @param perSecond successes per second; 0 if the row has none
   * @param latency of successes; all 0 if the row has none
   * @param operations successes
   * @param errors failures
   * @param seconds measured time
   * @param serverCpuSeconds CPU time of all nodes in the measured time
   * @param loadCpuSeconds CPU time of this process in the measured time
   * @param note a remark; may be empty
   */
  public record Measured(
      double value,
      double perSecond,
      Spread latency,
      long operations,
      long errors,
      double seconds,
      double serverCpuSeconds,
      double loadCpuSeconds,
      String note) {
    private static final Spread NO_LATENCY = new Spread(0, 0, 0);

    /** A result without rates or latencies. */
    static Measured of(double value, String note) {
      return new Measured(value, 0, NO_LATENCY, 0, 0, 0, 0, 0, note);
    }
  }

  /** The median of a few values. */
  public static final class Median {
    private Median() {}

    /** The middle value, or the mean of the two middle values. Requires at least one. */
    public static double of(List<Double> figures) {
      List<Double> sorted = figures.stream().sorted().toList();
      int size = sorted.size();
      return (sorted.get((size - 1) / 2) + sorted.get(size / 2)) / 2;
    }
  }
}
