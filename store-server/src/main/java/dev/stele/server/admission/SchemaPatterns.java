// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import com.google.re2j.Pattern;
import com.networknt.schema.SchemaException;
import com.networknt.schema.regex.RegularExpression;
import com.networknt.schema.regex.RegularExpressionFactory;
import java.util.HashMap;
import java.util.Map;

/**
 * Compiles the patterns of one schema with RE2/J, which matches in linear time, and limits their
 * memory. Thread-safe.
 */
final class SchemaPatterns implements RegularExpressionFactory {
  private final long maxBytes;

  /** The validator asks again for each reference to a pattern. */
  private final Map<String, Pattern> compiled = new HashMap<>();

  private long bytes;

  SchemaPatterns(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** The estimated memory of the patterns. */
  synchronized long bytes() {
    return bytes;
  }

  @Override
  public synchronized RegularExpression getRegularExpression(String expression) {
    Pattern pattern = compiled.computeIfAbsent(expression, this::compile);
    return value -> {
      try {
        return pattern.matcher(value).find();
      } catch (StackOverflowError e) {
        throw new TooDeepException();
      }
    };
  }

  private Pattern compile(String expression) {
    double needed = PatternSize.bytes(expression);
    if (bytes + needed > maxBytes) {
      throw new SchemaException(
          "its patterns need more than "
              + (maxBytes >> 20)
              + " MiB of memory. Lower their repeat counts, which multiply if they are nested, or"
              + " raise the heap");
    }
    try {
      Pattern pattern = Pattern.compile(expression);
      bytes += (long) needed;
      return pattern;
    } catch (StackOverflowError e) {
      throw new TooDeepException();
    }
  }

  /** RE2/J recurses for each nested group, and for each optional part in a row. */
  static final class TooDeepException extends SchemaException {
    private static final long serialVersionUID = 1L;

    TooDeepException() {
      super("a pattern has too many nested groups or optional parts. Simplify it");
    }
  }
}
