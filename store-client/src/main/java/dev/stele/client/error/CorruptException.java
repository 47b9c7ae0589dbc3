// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * A node's state is corrupt, or a response violates the store's guarantees. Investigate before you
 * trust that node again.
 */
public final class CorruptException extends SteleException {
  private static final long serialVersionUID = 1;

  public CorruptException(
      Reason reason, String message, @Nullable String field, @Nullable Throwable cause) {
    super(reason, message, field, cause);
  }

  /** Always false: a node that finds itself corrupt changes nothing. */
  @Override
  public boolean mayHaveHappened() {
    return false;
  }
}
