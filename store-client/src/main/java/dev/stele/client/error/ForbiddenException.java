// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/** The caller is not authenticated, or lacks permission. Fix its credentials or its roles. */
public final class ForbiddenException extends RefusedException {
  private static final long serialVersionUID = 1;

  public ForbiddenException(
      Reason reason, String message, @Nullable String field, @Nullable Throwable cause) {
    this(reason, message, field, cause, null);
  }

  public ForbiddenException(
      Reason reason,
      String message,
      @Nullable String field,
      @Nullable Throwable cause,
      @Nullable ErrorCause errorCause) {
    super(reason, message, field, cause, errorCause);
  }

  /** Whether the caller lacks a role that allows the call. */
  public boolean lacksPermission() {
    return errorCause()
        .filter(
            cause -> cause == ErrorCause.MISSING_PERMISSION || cause == ErrorCause.ANONYMOUS_CALLER)
        .isPresent();
  }
}
