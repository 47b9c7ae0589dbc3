// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.CliException;
import java.time.Duration;
import java.util.function.Supplier;

/** Checks of options. The exception messages are shown to the user. */
public final class Ranges {
  private Ranges() {}

  public static int within(String what, int value, int min, int max) {
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          what + " must be between " + min + " and " + max + ", but is " + value);
    }
    return value;
  }

  public static void durations(Duration warmup, Duration measured) {
    if (measured.isZero() || measured.isNegative() || warmup.isNegative()) {
      throw new IllegalArgumentException("the duration must be positive");
    }
  }

  /** Builds settings, and reports a failed check as bad input. */
  public static <T> T checked(Supplier<T> settings) {
    try {
      return settings.get();
    } catch (IllegalArgumentException outOfRange) {
      throw CliException.badInput("arguments", String.valueOf(outOfRange.getMessage()));
    }
  }
}
