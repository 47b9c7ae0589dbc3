// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Cell.Figures;
import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.Results.Warmup;
import java.util.Locale;
import java.util.Optional;

/** Formats results for tables. */
final class Texts {
  /** Smaller values are shown with decimals. */
  private static final double FRACTIONS_BELOW = 100;

  private Texts() {}

  static String number(double value) {
    return String.format(Locale.ROOT, value < FRACTIONS_BELOW ? "%.2f" : "%,.0f", value);
  }

  static String times(double ratio) {
    return String.format(Locale.ROOT, "%.2f×", ratio);
  }

  /** The required ratio. */
  static String bound(Row row, double ratio) {
    return (row.figure().moreIsBetter() ? "≥ " : "≤ ") + plain(ratio) + "×";
  }

  static String plain(double value) {
    return value == Math.rint(value)
        ? String.format(Locale.ROOT, "%.0f", value)
        : String.format(Locale.ROOT, "%.1f", value);
  }

  /** The median with its range, and the p99. */
  static String cell(Row row, Optional<Cell> cell) {
    if (cell.isEmpty()) {
      return "–";
    }
    Optional<Figures> figures = cell.get().figures();
    if (figures.isEmpty()) {
      return cell.get().problem();
    }
    Figures found = figures.get();
    StringBuilder text = new StringBuilder(number(found.median()));
    if (found.rounds() > 1) {
      text.append(" (").append(number(found.min())).append("–").append(number(found.max()));
      text.append(')');
    }
    if (found.p99Millis() > 0 && row != Row.WATCH_DELAY) {
      text.append(", p99 ").append(number(found.p99Millis())).append(" ms");
    }
    if (found.errors() > 0) {
      text.append(String.format(Locale.ROOT, ", %,d errors", found.errors()));
    }
    if (!cell.get().problem().isEmpty()) {
      text.append("; in other rounds: ").append(cell.get().problem());
    }
    return text.toString();
  }

  /** A cell for the manual: the median, the p99, and Stele's result as a multiple of etcd's. */
  static String brief(Summary summary, Row row, Column column) {
    Optional<Cell> cell = summary.cell(row, column);
    Figures found = cell.flatMap(Cell::figures).orElse(null);
    if (found == null) {
      return cell.map(Cell::problem).orElse("");
    }
    StringBuilder text = new StringBuilder(rounded(found.median()));
    if (found.p99Millis() > 0 && row != Row.WATCH_DELAY && row != Row.FIRST_CALL) {
      text.append(" (").append(rounded(found.p99Millis())).append(')');
    }
    if (Names.isStele(column.name())) {
      summary
          .ratio(row, column.name(), Names.ETCD)
          .ifPresent(ratio -> text.append(" **").append(times(ratio.value())).append("**"));
    }
    if (found.rounds() < summary.results().plan().rounds()) {
      text.append(", ").append(found.rounds()).append(found.rounds() == 1 ? " round" : " rounds");
    }
    // Requests are expected to fail while there is no leader.
    if (found.errors() > 0 && row != Row.FAILOVER) {
      text.append(String.format(Locale.ROOT, ", %,d errors", found.errors()));
    }
    return text.toString();
  }

  private static String rounded(double value) {
    return value >= 10 && value < FRACTIONS_BELOW
        ? String.format(Locale.ROOT, "%.1f", value)
        : number(value);
  }

  /** How long a contender was warmed up; empty if it was not run. */
  static Optional<String> warmup(Column column) {
    Warmup warmup = column.warmup();
    if (warmup.duration().isZero()) {
      return Optional.empty();
    }
    String text = "warm-up: " + warmup.duration().toSeconds() + " s in each turn";
    return Optional.of(
        warmup.others().isEmpty()
            ? text
            : text + ", shared with " + String.join(", ", warmup.others()) + " (the same servers)");
  }

  /** The ratio of a p99, and whether it reaches the goal. */
  static String tail(Optional<Tail> tail) {
    return tail.map(found -> times(found.ratio()) + " " + found.mark().text()).orElse("–");
  }

  /** A ratio with its goal. */
  static String ratio(Optional<Ratio> ratio) {
    if (ratio.isEmpty()) {
      return "–";
    }
    Ratio found = ratio.get();
    String text = times(found.value());
    if (found.goal().isEmpty()) {
      return text;
    }
    Goal goal = found.goal().get();
    return "%s (%s, aim %s) %s"
        .formatted(
            text,
            bound(found.row(), goal.must()),
            plain(goal.aim()) + "×",
            goal.mark(found.value()).text());
  }
}
