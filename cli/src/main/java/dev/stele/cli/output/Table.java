// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.util.ArrayList;
import java.util.List;

/** Columns under a header line, each as wide as its widest cell. The last one is not padded. */
public final class Table {
  private static final String GAP = "  ";

  private final List<List<String>> rows = new ArrayList<>();

  /** Creates a table with this header. */
  public Table(String... head) {
    rows.add(new ArrayList<>(List.of(head)));
  }

  /** Adds a line with as many cells as the head has. Invisible characters are shown as escapes. */
  public Table row(Object... cells) {
    int columns = rows.get(0).size();
    if (cells.length != columns) {
      throw new IllegalArgumentException(cells.length + " cells for " + columns + " columns");
    }
    List<String> row = new ArrayList<>(columns);
    for (Object cell : cells) {
      row.add(Printable.name(String.valueOf(cell)));
    }
    rows.add(row);
    return this;
  }

  /** Removes the column with this header. */
  public Table without(String column) {
    int index = rows.get(0).indexOf(column);
    rows.forEach(row -> row.remove(index));
    return this;
  }

  /** The cell for a value that may be empty. */
  public static String orDash(String text) {
    return text.isEmpty() ? "-" : text;
  }

  /** {@code 1 fact} or {@code 2 facts}, for the line below a table. */
  public static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  /** The lines, each with its line terminator. */
  public String text() {
    int columns = rows.get(0).size();
    int[] widths = new int[columns];
    for (List<String> row : rows) {
      for (int column = 0; column < columns; column++) {
        widths[column] = Math.max(widths[column], width(row.get(column)));
      }
    }
    StringBuilder text = new StringBuilder();
    for (List<String> row : rows) {
      for (int column = 0; column < columns; column++) {
        String cell = row.get(column);
        text.append(cell);
        if (column < columns - 1) {
          text.append(" ".repeat(widths[column] - width(cell))).append(GAP);
        }
      }
      text.append('\n');
    }
    return text.toString();
  }

  private static int width(String cell) {
    return cell.codePointCount(0, cell.length());
  }
}
