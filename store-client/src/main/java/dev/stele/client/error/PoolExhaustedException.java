// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The pool has no idle claim, and no free item in its range. Nothing changed. */
public final class PoolExhaustedException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final @Nullable Duration retryAfter;

  public PoolExhaustedException(
      String message, @Nullable String field, @Nullable Duration retryAfter) {
    super(Reason.POOL_EXHAUSTED, message, field, null);
    this.retryAfter = retryAfter;
  }

  /** The delay before the next attempt, if the server suggested one. */
  public Optional<Duration> retryAfter() {
    return Optional.ofNullable(retryAfter);
  }
}
