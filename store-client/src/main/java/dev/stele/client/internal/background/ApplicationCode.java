// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.background;

import java.io.PrintWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The boundary to application code. The kit calls every callback through this class, so that what a
 * callback throws or returns is safe to log, to keep and to compute with.
 */
public final class ApplicationCode {
  /** The maximum number of characters kept from application-supplied text. */
  public static final int MAX_TEXT = 1_000;

  /** Longer delays would overflow a nanosecond clock. */
  private static final Duration LONGEST = Duration.ofDays(36_500);

  /** A chain of causes may be circular. */
  private static final int MAX_WRAPPERS = 16;

  private ApplicationCode() {}

  /**
   * What a callback returned or threw.
   *
   * @param value null if it threw or returned null
   * @param failure null if it returned
   */
  public record Outcome<T>(@Nullable T value, @Nullable Throwable failure) {}

  /** Calls {@code code} on this thread. Never throws. */
  public static <T> Outcome<T> call(Callable<? extends @Nullable T> code) {
    try {
      return new Outcome<>(code.call(), null);
    } catch (Throwable thrown) {
      // Errors too, and checked exceptions that another JVM language did not declare.
      return new Outcome<>(null, printable(thrown));
    }
  }

  /** A callback without a result. */
  @FunctionalInterface
  public interface Action {
    void run() throws Exception;
  }

  /** Runs {@code code} on this thread, and returns what it threw, or null. Never throws. */
  public static @Nullable Throwable run(Action code) {
    return call(
            () -> {
              code.run();
              return true;
            })
        .failure();
  }

  /** The methods of an exception are application code too. */
  private static Throwable printable(Throwable thrown) {
    try {
      Throwable cause = unwrap(thrown);
      cause.printStackTrace(new PrintWriter(Writer.nullWriter()));
      return cause;
    } catch (Throwable unprintable) {
      return new IllegalStateException(thrown.getClass().getName() + ", which cannot be printed");
    }
  }

  /** The failure without the wrappers that futures add. */
  public static Throwable unwrap(Throwable thrown) {
    Throwable cause = thrown;
    for (int i = 0; i < MAX_WRAPPERS; i++) {
      boolean wraps = cause instanceof CompletionException || cause instanceof ExecutionException;
      Throwable inner = wraps ? cause.getCause() : null;
      if (inner == null) {
        break;
      }
      cause = inner;
    }
    return cause;
  }

  /** {@code text} as well-formed Unicode of at most {@link #MAX_TEXT} characters. */
  public static String text(@Nullable Object text) {
    String whole = String.valueOf(String.valueOf(text));
    String cut = whole.substring(0, Math.min(whole.length(), MAX_TEXT));
    return new String(cut.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8);
  }

  /** A delay in nanoseconds, limited to 0 to 100 years. */
  public static long nanos(Duration delay) {
    if (delay.isNegative()) {
      return 0;
    }
    return (delay.compareTo(LONGEST) > 0 ? LONGEST : delay).toNanos();
  }
}
