// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * The write was sent, but no response arrived. It may have taken effect, may still do so, or may
 * never; it never takes effect twice. Read to find out.
 *
 * <p>With a session, the client retried until the request timed out, and does not retry further.
 * {@link #getMessage} describes the first attempt with an unknown outcome, and the last attempt.
 */
public final class OutcomeUnknownException extends SteleException {
  private static final long serialVersionUID = 1;

  public OutcomeUnknownException(String message, @Nullable Throwable cause) {
    this(message, cause, null);
  }

  public OutcomeUnknownException(
      String message, @Nullable Throwable cause, @Nullable ErrorCause errorCause) {
    super(Reason.OUTCOME_UNKNOWN, message, null, cause, errorCause);
  }

  /** Always true. */
  @Override
  public boolean mayHaveHappened() {
    return true;
  }
}
