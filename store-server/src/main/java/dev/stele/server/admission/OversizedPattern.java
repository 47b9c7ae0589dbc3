// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import com.networknt.schema.SchemaException;
import com.networknt.schema.regex.RegularExpression;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * A stored pattern above RE2/J's limit of 500,000 instructions, which releases before 1.2 accepted.
 * The JDK matches it without copying its repeats. That engine backtracks, so new schemas cannot use
 * it.
 */
final class OversizedPattern implements RegularExpression {
  /** About a second. */
  private static final int MAX_STEPS = 100_000_000;

  /** An escape, a class, or an end anchor. */
  private static final Pattern TOKEN =
      Pattern.compile("\\\\.|\\[\\^?+\\]?+(?:\\\\.|[^\\]])*+\\]|\\$", Pattern.DOTALL);

  /** Syntax that the JDK accepts with another meaning. */
  private static final Pattern DIFFERENT =
      Pattern.compile("\\[:|&&|\\(\\?[a-z-]*(?:[mU]|\\)\\{)|\\\\[vQ0-9]");

  private final Pattern pattern;

  OversizedPattern(String expression) {
    if (DIFFERENT.matcher(expression).find()) {
      throw refusal();
    }
    // The JDK's $ also matches before a final line break, and its classes nest.
    String same =
        TOKEN
            .matcher(expression)
            .replaceAll(token -> Matcher.quoteReplacement(translate(token.group())));
    try {
      pattern = Pattern.compile(same, Pattern.UNIX_LINES | Pattern.UNICODE_CASE);
    } catch (PatternSyntaxException unsupported) {
      throw refusal();
    }
  }

  private static String translate(String token) {
    return switch (token.charAt(0)) {
      case '$' -> "\\z";
      case '[' -> "[" + token.substring(1).replaceAll("\\\\([\\\\\\[])|(\\[)", "\\\\$1$2");
      default -> token;
    };
  }

  static SchemaException refusal() {
    return new SchemaException(
        "a pattern is too large. Lower its repeat counts, which multiply if they are nested");
  }

  @Override
  public boolean matches(String value) {
    return pattern.matcher(new Metered(value)).find();
  }

  /** Ends a match that backtracks for too long. */
  private static final class Metered implements CharSequence {
    private final String text;
    private int steps;

    Metered(String text) {
      this.text = text;
    }

    @Override
    public char charAt(int index) {
      if (++steps > MAX_STEPS) {
        throw refusal();
      }
      return text.charAt(index);
    }

    @Override
    public int length() {
      return text.length();
    }

    @Override
    public CharSequence subSequence(int start, int end) {
      return text.subSequence(start, end);
    }

    @Override
    public String toString() {
      return text;
    }
  }
}
