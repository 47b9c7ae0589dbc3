// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * The store was restored from a backup, or this is a different cluster. Discard all cached state,
 * and restart from the current state. Requests keep failing like this until you call {@link
 * dev.stele.client.StoreClient#forgetEpoch}.
 */
public final class WrongEpochException extends RefusedException {
  private static final long serialVersionUID = 1;

  public WrongEpochException(String message, @Nullable String field) {
    super(Reason.WRONG_EPOCH, message, field, null);
  }
}
