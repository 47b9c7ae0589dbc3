// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import com.networknt.schema.SchemaException;
import com.networknt.schema.regex.RegularExpression;
import com.networknt.schema.regex.RegularExpressionFactory;
import java.util.HashMap;
import java.util.Map;

/**
 * Compiles the patterns of one schema with RE2/J, which matches in linear time, and limits their
 * memory. RE2/J copies the operand of a counted repeat, so a short pattern can take much of it.
 * Thread-safe.
 */
final class SchemaPatterns implements RegularExpressionFactory {
  /** The limit of a stored schema: earlier releases had none. */
  static final long UNLIMITED = Long.MAX_VALUE;

  /** Measured: up to 64 bytes in the program, and 24 in its matcher. */
  private static final int BYTES_PER_INSTRUCTION = 88;

  /** The matcher can have a thread for each instruction, and each has the bounds of all groups. */
  private static final int BYTES_PER_INSTRUCTION_AND_GROUP = 8;

  /** The ranges of a class such as {@code \p{Ll}}. Its repeats share them. */
  private static final int BYTES_PER_UNICODE_CLASS = 8 << 10;

  /** RE2/J limits the instructions of one pattern, but not these. */
  private static final int MAX_UNICODE_CLASSES = 4096;

  private final long maxBytes;

  /** The validator asks again for each reference to a pattern. */
  private final Map<String, RegularExpression> compiled = new HashMap<>();

  private long bytes;
  private boolean isLoaded;

  SchemaPatterns(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Notes that the schema is compiled. Returns the estimated memory of its patterns. */
  synchronized long loaded() {
    isLoaded = true;
    return bytes;
  }

  @Override
  public synchronized RegularExpression getRegularExpression(String expression) {
    if (!isLoaded || compiled.containsKey(expression)) {
      return keep(expression);
    }
    // The format "regex" only compiles a value of a body, which must not be kept.
    if (unicodeClasses(expression) > MAX_UNICODE_CLASSES) {
      throw new SchemaException(
          "a pattern has more than " + MAX_UNICODE_CLASSES + " Unicode classes");
    }
    RegularExpression unused = new SchemaPatterns(maxBytes).keep(expression);
    return value -> keep(expression).matches(value);
  }

  private synchronized RegularExpression keep(String expression) {
    return compiled.computeIfAbsent(expression, this::compile);
  }

  private RegularExpression compile(String expression) {
    charge(BYTES_PER_UNICODE_CLASS * unicodeClasses(expression));
    RegularExpression matcher;
    try {
      Pattern pattern = Pattern.compile(expression);
      long groupBytes = (long) BYTES_PER_INSTRUCTION_AND_GROUP * pattern.groupCount();
      charge(pattern.programSize() * (BYTES_PER_INSTRUCTION + groupBytes));
      matcher = value -> pattern.matcher(value).find();
    } catch (PatternSyntaxException e) {
      if (!e.getDescription().equals("expression too large")) {
        throw e;
      }
      if (maxBytes != UNLIMITED) {
        throw OversizedPattern.refusal();
      }
      matcher = new OversizedPattern(expression);
    } catch (StackOverflowError e) {
      throw tooDeep();
    }
    return withinStack(matcher);
  }

  private static long unicodeClasses(String expression) {
    return expression.split("\\\\[pP]", -1).length - 1L;
  }

  private void charge(long needed) {
    if (needed > maxBytes - bytes) {
      throw new SchemaException(
          "its patterns need more than "
              + (maxBytes >> 20)
              + " MiB of memory. Use lower repeat counts and fewer groups, or raise the heap");
    }
    bytes += needed;
  }

  private static RegularExpression withinStack(RegularExpression matcher) {
    return value -> {
      try {
        return matcher.matches(value);
      } catch (StackOverflowError e) {
        throw tooDeep();
      }
    };
  }

  /** RE2/J recurses for each nested group, and for each optional part in a row. */
  private static SchemaException tooDeep() {
    return new SchemaException(
        "a pattern has too many nested groups or optional parts. Simplify it");
  }
}
