// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.time.Duration;
import java.util.Locale;

/** Formats the reports of all loads. */
public final class ReportLines {
  private ReportLines() {}

  public static void line(StringBuilder text, String format, Object... values) {
    text.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  public static String spread(Spread spread) {
    return String.format(
        Locale.ROOT,
        "p50 %s, p99 %s, max %s",
        millis(spread.p50Micros()),
        millis(spread.p99Micros()),
        millis(spread.maxMicros()));
  }

  static String progress(long count, String what, Duration left) {
    return String.format(Locale.ROOT, "%,d %s, %,d s left", count, what, left.toSeconds());
  }

  public static double rounded(double value) {
    return Math.round(value * 1e3) / 1e3;
  }

  public static String millis(long micros) {
    return String.format(Locale.ROOT, micros < 10_000 ? "%.2f ms" : "%,.0f ms", micros / 1e3);
  }
}
