// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads the scalars that Jackson would change, or on which its versions disagree. */
final class JsonScalars {
  private static final Pattern INTEGER = Pattern.compile("-?\\d+");

  /** A decimal such as 19.90, whose last zero a double would drop. */
  private static final Pattern PADDED = Pattern.compile("-?\\d+\\.\\d+0([eE].*)?");

  /** Expanding a larger exponent would take unbounded memory. */
  private static final int MAX_EXPONENT = 400;

  private JsonScalars() {}

  /** A number without a declared type: Jackson's usual class, unless that would lose digits. */
  @SuppressWarnings("BigDecimalEquals") // the scale must survive too
  static Number number(String text) {
    if (INTEGER.matcher(text).matches()) {
      BigInteger whole = new BigInteger(text);
      if (whole.bitLength() < Integer.SIZE) {
        return whole.intValue();
      }
      return whole.bitLength() < Long.SIZE ? Long.valueOf(whole.longValue()) : whole;
    }
    Double rounded = Double.valueOf(text);
    if (rounded.toString().equals(text)) {
      return rounded;
    }
    BigDecimal exact = new BigDecimal(text);
    if (!Double.isFinite(rounded)) {
      return exact;
    }
    BigDecimal kept = BigDecimal.valueOf(rounded);
    // Java writes 0.0001 as 1.0E-4, so the scales can differ although no digit is lost.
    boolean same = PADDED.matcher(text).matches() ? kept.equals(exact) : kept.compareTo(exact) == 0;
    return same ? rounded : exact;
  }

  /** Reads a language tag, or the form of {@link Locale#toString}, such as {@code zh_TW_#Hant}. */
  static Locale locale(String text) {
    if (!text.contains("_")) {
      return Locale.forLanguageTag(text);
    }
    String[] halves = text.split("_?#", 2);
    String[] parts = halves[0].split("_", 3);
    Locale base =
        Locale.of(parts[0], parts.length > 1 ? parts[1] : "", parts.length > 2 ? parts[2] : "");
    if (halves.length == 1) {
      return base;
    }
    String script = halves[1].matches("[A-Z][a-z]{3}.*") ? halves[1].substring(0, 4) : "";
    String extensions = halves[1].substring(script.length()).replaceFirst("^[-_]", "");
    Locale scripted = new Locale.Builder().setLocale(base).setScript(script).build();
    return extensions.isEmpty()
        ? scripted
        : Locale.forLanguageTag(scripted.toLanguageTag() + "-" + extensions);
  }

  /** A copy of untyped JSON in which numbers such as 2.0 are integers. */
  static @Nullable Object withIntegers(@Nullable Object json) {
    if (json instanceof Map<?, ?> map) {
      Map<Object, @Nullable Object> copy = new LinkedHashMap<>();
      map.forEach((name, value) -> copy.put(name, withIntegers(value)));
      return copy;
    }
    if (json instanceof List<?> list) {
      return list.stream().map(JsonScalars::withIntegers).toList();
    }
    if (json instanceof Number) {
      BigDecimal number = new BigDecimal(json.toString()).stripTrailingZeros();
      return number.scale() <= 0 && number.scale() >= -MAX_EXPONENT ? number.toBigInteger() : json;
    }
    return json;
  }
}
