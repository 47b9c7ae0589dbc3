// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.model.Reason;

/**
 * Carries a failure from a parser to the code that responds to the call. It is thrown for invalid
 * requests, so it has no stack trace.
 */
public final class RefusedException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final transient Failure failure;

  public RefusedException(Failure failure) {
    super(failure.message(), null, false, false);
    this.failure = failure;
  }

  public RefusedException(Reason reason, String field, String message) {
    this(Failure.of(reason, field, message));
  }

  public Failure failure() {
    return failure;
  }
}
