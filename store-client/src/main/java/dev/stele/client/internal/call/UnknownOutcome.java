// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.NotFoundException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SessionExpiredException;
import dev.stele.client.error.SteleException;
import dev.stele.client.internal.transport.CallFailure;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the outcome of a write is unknown across all its attempts. The last failure alone
 * is not enough: if a node refuses to forward a write, an earlier attempt without a response may
 * still have taken effect.
 */
final class UnknownOutcome {
  private @Nullable OutcomeUnknownException first;

  /** Whether an attempt may have taken effect, or may still do so. */
  boolean exists() {
    return first != null;
  }

  /**
   * Combines a failed attempt with the earlier ones.
   *
   * @return the failure for the write as a whole. It is also retriable if only the session makes a
   *     retry safe. The caller gets its exception if the write ends here
   */
  CallFailure weigh(CallFailure failure) {
    SteleException exception = failure.exception();
    if (exception instanceof OutcomeUnknownException unknown) {
      if (first == null) {
        first = unknown;
      }
      return again(failure, unknown, true);
    }
    if (first == null || isConclusive(exception)) {
      return failure;
    }
    String message = first.getMessage() + "; last: " + exception.reason() + ": ";
    return again(
        failure,
        new OutcomeUnknownException(message + exception.getMessage(), exception),
        failure.retriable() || exception instanceof LimitExceededException);
  }

  private static CallFailure again(
      CallFailure failure, OutcomeUnknownException exception, boolean retriable) {
    return new CallFailure(
        exception,
        retriable,
        failure.endpointFailed(),
        failure.leaderEndpoint(),
        failure.retryAfterNanos());
  }

  /**
   * Whether this rejection is final, regardless of earlier attempts. That holds for rejections that
   * come from the log: the session stores them and returns them to every attempt. A node can send
   * the others without consulting the log.
   */
  static boolean isConclusive(SteleException exception) {
    return exception instanceof CompareFailedException
        || exception instanceof AlreadyExistsException
        || exception instanceof NotFoundException
        || exception instanceof FencedException
        || exception instanceof LeaseHeldException
        || exception instanceof SessionExpiredException
        || (exception instanceof LimitExceededException limit && limit.tenant().isPresent())
        || exception.reason() == Reason.REPLY_TOO_LARGE;
  }
}
