// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.util.Arrays;
import java.util.Locale;
import java.util.stream.Collectors;

/** Writes CSV, as in RFC 4180. */
public final class CsvText {
  private CsvText() {}

  /** One record. Line breaks in a field become blanks, so that each record is one line. */
  public static String line(Object... fields) {
    return Arrays.stream(fields).map(CsvText::field).collect(Collectors.joining(",", "", "\n"));
  }

  private static String field(Object value) {
    String text =
        value instanceof Double number
            ? String.format(Locale.ROOT, "%.3f", number)
            : value.toString().replaceAll("\\R", " ");
    return text.contains(",") || text.contains("\"")
        ? '"' + text.replace("\"", "\"\"") + '"'
        : text;
  }
}
