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
  private final @Nullable String tenant;

  public LimitExceededException(
      Reason reason, String message, @Nullable String field, @Nullable Duration retryAfter) {
    this(reason, message, field, retryAfter, null, null);
  }

  public LimitExceededException(
      Reason reason,
      String message,
      @Nullable String field,
      @Nullable Duration retryAfter,
      @Nullable String tenant,
      @Nullable ErrorCause errorCause) {
    super(reason, message, field, null, errorCause);
    this.retryAfter = retryAfter;
    this.tenant = tenant;
  }

  /** The tenant that has reached its quota of facts, bytes or leases, if that is the cause. */
  public Optional<String> tenant() {
    return Optional.ofNullable(tenant);
  }

  /** The delay before the next attempt, if the server suggested one. */
  public Optional<Duration> retryAfter() {
    return Optional.ofNullable(retryAfter);
  }
}
