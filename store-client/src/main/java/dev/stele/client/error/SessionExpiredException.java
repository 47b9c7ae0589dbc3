// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * The store no longer knows whether an earlier attempt of this write took effect. Read to find out.
 * This attempt was not executed, and the client does not retry.
 *
 * <p>This happens only if the response to an attempt was lost and an hour of store time passed
 * before the next one. A client that was merely idle for that long starts a new session
 * automatically.
 */
public final class SessionExpiredException extends SteleException {
  private static final long serialVersionUID = 1;

  public SessionExpiredException(
      Reason reason, String message, @Nullable String field, @Nullable Throwable cause) {
    super(reason, message, field, cause);
  }

  /** Always true: an earlier attempt may have taken effect. */
  @Override
  public boolean mayHaveHappened() {
    return true;
  }
}
