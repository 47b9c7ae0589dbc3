// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * The lease that guards the write, or that the fact is bound to, is no longer held with this token.
 * Stop acting as its holder.
 */
public final class FencedException extends RefusedException {
  private static final long serialVersionUID = 1;

  public FencedException(String message, @Nullable String field) {
    super(Reason.FENCED, message, field, null);
  }
}
