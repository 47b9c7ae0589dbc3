// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.util.Locale;
import java.util.stream.Collectors;

/** Prevents text written by others from moving the cursor or changing the terminal's colours. */
public final class Printable {
  private Printable() {}

  /** Several lines, each of them as {@link #of}. */
  public static String lines(String text) {
    return text.lines().map(Printable::of).collect(Collectors.joining("\n       "));
  }

  /** The same text with control characters as {@code \}{@code u001b}. */
  public static String of(String text) {
    StringBuilder shown = new StringBuilder(text.length());
    text.codePoints()
        .forEach(
            point -> {
              if (Character.isISOControl(point)
                  || Character.getType(point) == Character.FORMAT
                  || Character.getType(point) == Character.LINE_SEPARATOR) {
                shown.append(String.format(Locale.ROOT, "\\u%04x", point));
              } else {
                shown.appendCodePoint(point);
              }
            });
    return shown.toString();
  }
}
