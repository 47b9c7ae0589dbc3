// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses arguments without picocli, which takes longer to load than the rest of a {@code get}. Only
 * the common forms of a few commands are parsed here. Everything else, including invalid arguments,
 * is left to picocli, which handles all forms and reports errors.
 */
public final class PlainArguments {
  /** Options without a value. */
  private static final Set<String> FLAGS =
      Set.of("--raw", "--value", "--local", "--keys-only", "--if-absent");

  private static final Pattern NUMBER = Pattern.compile("\\d{1,9}");

  private final Deque<String> words = new ArrayDeque<>();
  private final Map<String, String> options = new HashMap<>();
  private boolean plain = true;

  private PlainArguments() {}

  /** Splits the arguments, of which the first is the command's name. */
  static PlainArguments of(String... args) {
    PlainArguments given = new PlainArguments();
    for (int i = 1; i < args.length; i++) {
      String arg = args[i];
      int equals = arg.indexOf('=');
      if (!arg.startsWith("-")) {
        given.plain &= !arg.isEmpty();
        given.words.add(arg);
      } else if (equals > 0) {
        given.add(arg.substring(0, equals), arg.substring(equals + 1));
      } else if (FLAGS.contains(arg)) {
        given.add(arg, arg);
      } else {
        i++;
        given.add(arg, i < args.length ? args[i] : "");
      }
    }
    return given;
  }

  /**
   * Whether a command consumed all arguments. Otherwise picocli must parse them, into a new object.
   */
  boolean areTaken() {
    return plain && words.isEmpty() && options.isEmpty();
  }

  /** Runs a parsed command and returns its exit code. */
  static int run(Callable<Integer> command, ErrorReport errors) {
    int code;
    try {
      code = command.call();
    } catch (Exception failure) {
      code = errors.report(failure);
    }
    return errors.afterOutput(code);
  }

  private void add(String option, String value) {
    boolean isFlag = FLAGS.contains(option);
    boolean usual = isFlag ? value.equals(option) : !value.isEmpty() && !value.startsWith("-");
    plain &= usual && options.put(option, value) == null;
  }

  /** The next positional argument, which is required. */
  public String word() {
    plain &= !words.isEmpty();
    return words.isEmpty() ? "" : words.remove();
  }

  /** The next positional argument; empty if there is none. */
  public String wordOrNothing() {
    return words.isEmpty() ? "" : words.remove();
  }

  /** The value of an option; null when it is not given. */
  public @Nullable String value(String option) {
    return options.remove(option);
  }

  /** Whether an option without a value is given. */
  public boolean flag(String option) {
    return options.remove(option) != null;
  }

  /** The value of an option that takes a number; null when it is not given. */
  public @Nullable Long number(String option) {
    String text = options.remove(option);
    plain &= text == null || NUMBER.matcher(text).matches();
    return text == null || !plain ? null : Long.valueOf(text);
  }

  /** Falls back to picocli unless the condition is true. */
  public void only(boolean usual) {
    plain &= usual;
  }
}
