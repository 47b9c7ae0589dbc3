// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Results.Median;
import dev.stele.bench.compare.Results.Sample;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/**
 * A contender's results for a row, over all rounds.
 *
 * @param figures empty if no round has a result
 * @param problem the first reason why a round has no result; empty if all have one
 */
public record Cell(Optional<Figures> figures, String problem) {
  /**
   * The results of the rounds; medians unless stated otherwise.
   *
   * @param median in the row's unit, like {@code min} and {@code max}
   * @param rounds the number of rounds with a result
   * @param p50Millis latency; 0 if the row has none
   * @param p99Millis latency; 0 if the row has none
   * @param errors in all rounds
   * @param cpuMicros CPU time of the nodes and the load per operation; 0 if the row counts none
   * @param note from the first round; may be empty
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
