// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.kind.Claim;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Arguments that picocli does not know how to read. */
public final class Converters {
  private Converters() {}

  /** Reads a number of unsigned 64 bits. */
  public static final class UnsignedArgument implements ITypeConverter<Long> {
    @Override
    public Long convert(String text) {
      try {
        return Long.parseUnsignedLong(text);
      } catch (NumberFormatException other) {
        throw new TypeConversionException(
            "'" + text + "' is not a number from 0 to " + Long.toUnsignedString(-1));
      }
    }
  }

  /** Reads {@code LEASE:TOKEN}. A lease's name may hold colons, so the last one counts. */
  public static final class LeaseArgument implements ITypeConverter<LeaseRef> {
    @Override
    public LeaseRef convert(String text) {
      int colon = text.lastIndexOf(':');
      try {
        long token = colon < 1 ? 0 : Long.parseLong(text.substring(colon + 1));
        if (token >= 1) {
          return new LeaseRef(text.substring(0, colon), token);
        }
      } catch (NumberFormatException notANumber) {
        // Said below, with the form that is right.
      }
      throw new TypeConversionException(
          "'" + text + "' is not LEASE:TOKEN, as in controllers/scheduler:41");
    }
  }

  /** Reads {@code POOL/ITEM}, or the whole key {@code claim/POOL/ITEM}. */
  public static final class ClaimArgument implements ITypeConverter<FactKey<Claim>> {
    private static final String KIND = "claim/";

    @Override
    public FactKey<Claim> convert(String text) {
      String name = text.startsWith(KIND) ? text.substring(KIND.length()) : text;
      int slash = name.lastIndexOf('/');
      if (slash < 1 || slash == name.length() - 1) {
        throw new TypeConversionException(
            "'" + text + "' is not a claim: expected POOL/ITEM, as in shards/7");
      }
      return Keys.claim(name);
    }
  }

  /**
   * Durations as people write them: {@code 500ms}, {@code 10s}, {@code 5m}, {@code 1h}, {@code
   * 30d}.
   */
  public static final class Durations {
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
     * Reads one.
     *
     * @throws IllegalArgumentException with a message for people when it has another form
     */
    public static Duration parse(String text) {
      Matcher form = FORM.matcher(text);
      if (!form.matches()) {
        throw new IllegalArgumentException(
            "'" + text + "' is not a duration: expected a value such as 500ms, 10s, 5m, 1h or 30d");
      }
      return UNITS.get(form.group(2)).multipliedBy(Long.parseLong(form.group(1)));
    }

    /** Short, for people: {@code 250 ms}, {@code 1.5 s}, {@code 3 min}, {@code 2.5 h}. */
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
}
