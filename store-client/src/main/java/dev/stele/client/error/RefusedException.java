// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * The store rejected the request, or the client did before sending it. Nothing changed, and the
 * same request will fail again until the cause is fixed.
 */
public abstract sealed class RefusedException extends SteleException
    permits InvalidRequestException,
        CompareFailedException,
        AlreadyExistsException,
        NotFoundException,
        FencedException,
        LeaseHeldException,
        CompactedException,
        WrongEpochException,
        LimitExceededException,
        PoolExhaustedException,
        UnsafeChangeException,
        ForbiddenException {
  private static final long serialVersionUID = 1;

  RefusedException(
      Reason reason, String message, @Nullable String field, @Nullable Throwable cause) {
    super(reason, message, field, cause);
  }

  RefusedException(
      Reason reason,
      String message,
      @Nullable String field,
      @Nullable Throwable cause,
      @Nullable ErrorCause errorCause) {
    super(reason, message, field, cause, errorCause);
  }

  /** Always false. */
  @Override
  public final boolean mayHaveHappened() {
    return false;
  }
}
