// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import com.google.re2j.Matcher;
import com.google.re2j.Pattern;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Predicts the memory of an RE2 pattern without compiling it. RE2/J copies the operand of a counted
 * repeat, so the 24 characters {@code ((a{1000}){1000}){1000}} become a billion instructions.
 */
final class PatternSize {
  /** Measured: up to 64 bytes in the program, and 24 in its matcher. */
  private static final int BYTES_PER_INSTRUCTION = 88;

  /** The ranges of a class such as {@code \pL}. Its repeats share them. */
  private static final int BYTES_PER_UNICODE_CLASS = 4096;

  private static final String UNICODE_CLASS = "\\\\[pP](?:\\{[^}]*\\}?|.)";
  private static final String ESCAPE = "\\\\(?:x\\{[^}]*\\}?|x..|[0-7]{1,3}|.)";
  private static final String CHARACTER = "(?:" + ESCAPE + "|[^\\]])";
  private static final String RANGE_END = "(?:-" + CHARACTER + ")?";
  private static final String CLASS_ITEM =
      String.join("|", "\\[:\\^?[a-z]+:\\]", UNICODE_CLASS, "\\\\[dDsSwW]", CHARACTER + RANGE_END);
  private static final String COUNT = "0|[1-9][0-9]{0,3}";

  /** A token must end where RE2/J ends it, or a parenthesis could be taken for a literal. */
  private static final Pattern TOKEN =
      Pattern.compile(
          String.join(
              "|",
              "\\\\Q(?P<quoted>.*?)(?:\\\\E|$)",
              "(?P<flags>\\(\\?[a-zA-Z-]*\\))",
              "\\((?:\\?P?<\\w*>|\\?[a-zA-Z-]*:)?",
              "\\{(?P<min>" + COUNT + ")(?:,(?P<max>" + COUNT + ")?)?\\}",
              "\\[\\^?(?:\\]" + RANGE_END + ")?(?:" + CLASS_ITEM + ")*\\]?",
              UNICODE_CLASS,
              ESCAPE,
              "."),
          Pattern.DOTALL);

  // Doubles, because nested repeats overflow a long.

  /** For each open group, the instructions before it. */
  private final Deque<Double> enclosing = new ArrayDeque<>();

  /** The instructions of the innermost open group, apart from its last operand. */
  private double earlier;

  /** The instructions of the operand to which a repeat would apply. */
  private double last;

  private PatternSize() {}

  /** An estimate for a valid pattern. RE2/J rejects an invalid one before it copies anything. */
  static double bytes(String pattern) {
    int unicodeClasses = pattern.split("\\\\[pP]", -1).length - 1;
    return BYTES_PER_INSTRUCTION * instructions(pattern)
        + (double) BYTES_PER_UNICODE_CLASS * unicodeClasses;
  }

  /** An upper bound of {@link Pattern#programSize}. */
  static double instructions(String pattern) {
    PatternSize size = new PatternSize();
    Matcher token = TOKEN.matcher(pattern);
    while (token.find()) {
      size.add(token);
    }
    // Every program can fail and match, and an empty one has a no-op.
    return size.earlier + size.last + 3;
  }

  private void add(Matcher token) {
    if (token.group("quoted") != null) {
      token.group("quoted").chars().forEach(unused -> operand(1));
    } else if (token.group("min") != null) {
      int min = Integer.parseInt(token.group("min"));
      int max = token.group("max") == null ? min : Integer.parseInt(token.group("max"));
      last = last * Math.max(1, max) + Math.max(0, max - min) + 2;
    } else if (token.group("flags") == null) {
      add(token.group().charAt(0));
    }
  }

  private void add(char first) {
    switch (first) {
      case '(' -> {
        enclosing.push(earlier + last);
        earlier = 0;
        last = 0;
      }
      case ')' -> {
        last = Math.max(1, earlier + last) + 2;
        earlier = enclosing.isEmpty() ? 0 : enclosing.pop();
      }
      // A branch, and a no-op for each side that is empty.
      case '|' -> operand(last == 0 ? 3 : 2);
      case '*' -> last += 2;
      case '+', '?' -> last += 1;
      default -> operand(1);
    }
  }

  private void operand(double instructions) {
    earlier += last;
    last = instructions;
  }
}
