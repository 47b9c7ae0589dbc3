// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/** The request is invalid. Fix the field that {@link #field} names. */
public final class InvalidRequestException extends RefusedException {
  private static final long serialVersionUID = 1;

  public InvalidRequestException(
      Reason reason, String message, @Nullable String field, @Nullable Throwable cause) {
    this(reason, message, field, cause, null);
  }

  public InvalidRequestException(
      Reason reason,
      String message,
      @Nullable String field,
      @Nullable Throwable cause,
      @Nullable ErrorCause errorCause) {
    super(reason, message, field, cause, errorCause);
  }
}
