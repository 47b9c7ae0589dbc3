// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import com.networknt.schema.SchemaException;
import com.networknt.schema.regex.RegularExpression;
import com.networknt.schema.regex.RegularExpressionFactory;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Compiles the patterns of one schema with RE2/J, which matches in linear time, and limits their
 * memory. RE2/J copies the operand of a counted repeat, so a short pattern can take much of it.
 * Thread-safe.
 */
final class SchemaPatterns implements RegularExpressionFactory {
  /**
   * For a stored schema, because earlier releases had no limit. The instructions of each pattern
   * must still fit in the heap.
   */
  static final long UNLIMITED = Long.MAX_VALUE;

  /** Measured: up to 64 bytes in the program, and 24 in its matcher. */
  private static final int BYTES_PER_INSTRUCTION = 88;

  /** The matcher can have a thread for each instruction, and each has the bounds of all groups. */
  private static final int BYTES_PER_INSTRUCTION_AND_GROUP = 8;

  /** The ranges of a class such as {@code \p{Ll}}. Its repeats share them. */
  private static final int BYTES_PER_UNICODE_CLASS = 8 << 10;

  /** RE2/J limits the instructions of one pattern, but not these. */
  private static final int MAX_UNICODE_CLASSES = 4096;

  private static final int STACK_BYTES = 16 << 20;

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
    Optional<CompiledPattern> unused = withinStack(() -> CompiledPattern.of(expression, 0));
    return value -> keep(expression).matches(value);
  }

  private synchronized RegularExpression keep(String expression) {
    return compiled.computeIfAbsent(expression, this::compile);
  }

  private RegularExpression compile(String expression) {
    charge(BYTES_PER_UNICODE_CLASS * unicodeClasses(expression));
    long available = Math.min(maxBytes - bytes, Runtime.getRuntime().maxMemory());
    int limit = (int) Math.min(available / BYTES_PER_INSTRUCTION, Integer.MAX_VALUE);
    CompiledPattern pattern =
        onLargeStack(() -> CompiledPattern.of(expression, limit)).orElseThrow(this::tooLarge);
    long groupBytes = (long) BYTES_PER_INSTRUCTION_AND_GROUP * pattern.groups();
    charge(pattern.instructions() * (BYTES_PER_INSTRUCTION + groupBytes));
    return value -> withinStack(() -> pattern.matcher().matches(value));
  }

  private static long unicodeClasses(String expression) {
    return expression.split("\\\\[pP]", -1).length - 1L;
  }

  private void charge(long needed) {
    if (needed > maxBytes - bytes) {
      throw tooLarge();
    }
    bytes += needed;
  }

  private SchemaException tooLarge() {
    return new SchemaException(
        "its patterns need more than "
            + (Math.min(maxBytes, Runtime.getRuntime().maxMemory()) >> 20)
            + " MiB of memory. Lower their repeat counts, write groups as (?:...), or raise the heap");
  }

  /** On a default stack, {@code (.{0,300}\n){0,1000}} compiles only in some states of the JIT. */
  private static <T> T onLargeStack(Supplier<T> action) {
    Executor thread = task -> new Thread(null, task, "stele-pattern", STACK_BYTES).start();
    try {
      return CompletableFuture.supplyAsync(() -> withinStack(action), thread).join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  /** RE2/J recurses for each nested group, and for each optional part in a row. */
  private static <T> T withinStack(Supplier<T> action) {
    try {
      return action.get();
    } catch (StackOverflowError e) {
      throw new SchemaException(
          "a pattern has too many nested groups or optional parts. Simplify it");
    }
  }
}
