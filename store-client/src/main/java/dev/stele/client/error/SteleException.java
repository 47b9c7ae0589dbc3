// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A request failed. The exception's type shows what to do next, and {@link #mayHaveHappened}
 * whether a write may still have taken effect.
 *
 * <p>Futures fail with this exception, and {@code join()} wraps it in a {@code
 * CompletionException}. It has no stack trace, because it is created on a transport thread. The
 * {@code CompletionException} has the caller's stack trace.
 */
public abstract sealed class SteleException extends RuntimeException
    permits RefusedException,
        UnavailableException,
        OutcomeUnknownException,
        SessionExpiredException,
        CorruptException {
  private static final long serialVersionUID = 1;

  private final Reason reason;
  private final @Nullable String field;
  private final @Nullable ErrorCause errorCause;

  SteleException(Reason reason, String message, @Nullable String field, @Nullable Throwable cause) {
    this(reason, message, field, cause, null);
  }

  SteleException(
      Reason reason,
      String message,
      @Nullable String field,
      @Nullable Throwable cause,
      @Nullable ErrorCause errorCause) {
    super(message, cause, true, false);
    this.errorCause = errorCause;
    this.reason = Objects.requireNonNull(reason, "reason");
    this.field = field == null || field.isEmpty() ? null : field;
  }

  /** The reason. */
  public final Reason reason() {
    return reason;
  }

  /** Tells apart errors of one reason; empty if the node has named no cause. */
  public final Optional<ErrorCause> errorCause() {
    return Optional.ofNullable(errorCause);
  }

  /** The invalid field of the request, as the protocol names it; empty if there is none. */
  public final Optional<String> field() {
    return Optional.ofNullable(field);
  }

  /** Whether a write may have taken effect. Has no meaning for reads. */
  public abstract boolean mayHaveHappened();

  /** The human-readable message from the server or the client. */
  @Override
  public final String getMessage() {
    return String.valueOf(super.getMessage());
  }
}
