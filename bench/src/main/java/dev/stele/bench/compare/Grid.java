// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.cli.output.Table;
import java.util.ArrayList;
import java.util.Collections;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A table of results, for the terminal or as Markdown.
 *
 * @param rows each as long as {@code heads}
 */
public record Grid(List<String> heads, List<List<String>> rows) {
  /** Each contender's median, with the range of its rounds. */
  static Grid medians(Results results) {
    return byContender(results, (row, contender) -> text(row, results.cell(row, contender)));
  }

  /** Each contender's median, and its multiple of the peer's. */
  static Grid brief(Results results) {
    List<Results.Pairing> pairings = results.pairings();
    return byContender(
        results,
        (row, contender) -> {
          Cell cell = results.cell(row, contender);
          if (cell.rounds().isEmpty()) {
            return cell.problem();
          }
          String times =
              pairings.stream()
                  .filter(pair -> pair.row() == row && pair.contender().equals(contender))
                  .filter(pair -> !pair.peer().isBaseline())
                  .map(pair -> " " + pair.ratio().times())
                  .collect(Collectors.joining());
          return number(cell.median(Measured::value))
              + p99(row, cell, " (%s)")
              + times
              + troubles(cell);
        });
  }

  /** The CPU time per operation in microseconds, of the nodes and the load generator together. */
  static Grid cpu(Results results) {
    return byContender(
        results,
        (row, contender) -> {
          Cell cell = results.cell(row, contender);
          return cell.range(Measured::cpuMicros).getMax() > 0
              ? number(cell.median(Measured::cpuMicros))
              : "";
        });
  }

  /** The multiples of the peers' medians, and their verdicts. */
  static Grid ratios(Results results) {
    return new Grid(
        List.of("row", "of", "peer", "result / peer's", "p99 / peer's"),
        results.pairings().stream()
            .map(pair ->
                List.of(
                    results.plan().title(pair.row()),
                    pair.contender().name(),
                    pair.peer().name(),
                    pair.ratio().text(),
                    pair.p99().map(Ratio::text).orElse("")))
            .toList());
  }

  private static Grid byContender(Results results, BiFunction<Row, Contender, String> text) {
    List<String> heads = new ArrayList<>(List.of("row", "unit"));
    results.plan().contenders().forEach(contender -> heads.add(contender.name()));
    List<List<String>> rows = new ArrayList<>();
    for (Row row : results.plan().rows()) {
      List<String> cells = new ArrayList<>(List.of(results.plan().title(row), row.unit.text));
      results.plan().contenders().forEach(contender -> cells.add(text.apply(row, contender)));
      rows.add(cells);
    }
    return new Grid(heads, rows);
  }

  /** The median with its range, and the p99. */
  static String text(Row row, Cell cell) {
    if (cell.rounds().isEmpty()) {
      return cell.problem();
    }
    DoubleSummaryStatistics range = cell.range(Measured::value);
    return number(cell.median(Measured::value))
        + (range.getCount() == 1
            ? ""
            : " (" + number(range.getMin()) + "–" + number(range.getMax()) + ")")
        + p99(row, cell, ", p99 %s ms")
        + troubles(cell);
  }

  private static String p99(Row row, Cell cell, String format) {
    double millis = cell.median(Cell::p99Millis);
    return millis > 0 && Results.hasOwnP99(row) ? format.replace("%s", number(millis)) : "";
  }

  private static String troubles(Cell cell) {
    return (cell.errors() == 0 ? "" : ", " + cell.errors() + " errors")
        + (cell.problem().isEmpty() ? "" : "; in other rounds: " + cell.problem());
  }

  /** At least three significant digits. */
  public static String number(double value) {
    return String.format(Locale.ROOT, value < 10 ? "%.2f" : value < 100 ? "%.1f" : "%,.0f", value);
  }

  /** For the terminal. */
  public String table() {
    Table table =
        new Table(heads.stream().map(head -> head.toUpperCase(Locale.ROOT)).toArray(String[]::new));
    rows.forEach(row -> table.row(row.toArray()));
    return table.text();
  }

  public String markdown() {
    return Stream.concat(Stream.of(heads, Collections.nCopies(heads.size(), "---")), rows.stream())
        .map(cells -> cells.stream().map(cell -> cell.replace("|", "\\|").replace("\n", " ")))
        .map(cells -> cells.collect(Collectors.joining(" | ", "| ", " |\n")))
        .collect(Collectors.joining());
  }
}
