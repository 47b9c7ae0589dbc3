// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/**
 * Why an operation gave no result.
 *
 * @param reason as in the table of errors, for instance {@code NO_QUORUM}
 * @param mayHaveHappened whether a write may have taken effect, or may yet
 */
public record Failure(String reason, boolean mayHaveHappened) {
  private static final int REASON_MAX = 80;

  /** A failure of unknown outcome, named by its cause. */
  public static Failure of(Throwable thrown) {
    Throwable cause = cause(thrown);
    String text = cause.getClass().getSimpleName() + ": " + cause.getMessage();
    return new Failure(text.substring(0, Math.min(text.length(), REASON_MAX)), true);
  }

  /** The exception without the wrappers that futures add. */
  static Throwable cause(Throwable thrown) {
    Throwable cause = thrown.getCause();
    boolean wrapper = thrown instanceof CompletionException || thrown instanceof ExecutionException;
    return wrapper && cause != null ? cause(cause) : thrown;
  }
}
