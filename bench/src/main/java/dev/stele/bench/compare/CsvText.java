// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

/** Quotes fields of CSV, as in RFC 4180. */
public final class CsvText {
  private CsvText() {}

  /**
   * The field, in quotes if it needs them. Line breaks become blanks, so that each record is one
   * line.
   */
  public static String quoted(String text) {
    String line = text.replaceAll("\\R", " ");
    boolean plain = line.indexOf(',') < 0 && line.indexOf('"') < 0;
    return plain ? line : '"' + line.replace("\"", "\"\"") + '"';
  }
}
