// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.time.Duration;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Durations as people write them: {@code 500ms}, {@code 10s}, {@code 5m}, {@code 1h}, {@code 30d}.
 */
public final class Durations {
  private static final Pattern FORM = Pattern.compile("(\\d{1,9})(ms|s|m|h|d)");
  private static final Map<String, Duration> UNITS =
      Map.of(
          "ms", Duration.ofMillis(1),
          "s", Duration.ofSeconds(1),
          "m", Duration.ofMinutes(1),
          "h", Duration.ofHours(1),
          "d", Duration.ofDays(1));

  private Durations() {}

  /**
   * Parses a duration.
   *
   * @throws IllegalArgumentException with a message for the user if the format is invalid
   */
  public static Duration parse(String text) {
    Matcher form = FORM.matcher(text);
    if (!form.matches()) {
      throw new IllegalArgumentException(
          "'" + text + "' is not a duration: expected a value such as 500ms, 10s, 5m, 1h or 30d");
    }
    return UNITS.get(form.group(2)).multipliedBy(Long.parseLong(form.group(1)));
  }

  /** A short, human-readable form: {@code 250 ms}, {@code 1.5 s}, {@code 3 min}, {@code 2.5 h}. */
  public static String show(Duration duration) {
    long millis = duration.toMillis();
    if (millis < 1_000) {
      return millis + " ms";
    }
    if (millis < 120_000) {
      return number(millis / 1e3) + " s";
    }
    return millis < 7_200_000 ? number(millis / 6e4) + " min" : number(millis / 3.6e6) + " h";
  }

  /** A node's staleness, as a predicate. A node reports a hundred years if it is unknown. */
  public static String staleness(Duration age) {
    return age.toDays() < 36_500
        ? "was up to date " + show(age) + " ago"
        : "has not reached a leader since it started";
  }

  private static String number(double value) {
    double tenths = Math.round(value * 10) / 10.0;
    return tenths == Math.rint(tenths) ? Long.toString((long) tenths) : Double.toString(tenths);
  }
}
