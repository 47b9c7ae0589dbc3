// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A limit or quota was reached. Free capacity or back off. With {@link Reason#WINDOW_FULL}, the
 * client itself has too many writes in flight, and did not send this one.
 */
public final class LimitExceededException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final @Nullable Duration retryAfter;

  public LimitExceededException(
      Reason reason, String message, @Nullable String field, @Nullable Duration retryAfter) {
    super(reason, message, field, null);
    this.retryAfter = retryAfter;
  }

  /** The delay before the next attempt, if the server suggested one. */
  public Optional<Duration> retryAfter() {
    return Optional.ofNullable(retryAfter);
  }
}
