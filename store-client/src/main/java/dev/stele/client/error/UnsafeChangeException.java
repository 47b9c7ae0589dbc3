// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/** The change would leave the cluster without a reachable quorum. Nothing changed. */
public final class UnsafeChangeException extends RefusedException {
  private static final long serialVersionUID = 1;

  public UnsafeChangeException(String message, @Nullable String field) {
    super(Reason.UNSAFE_CHANGE, message, field, null);
  }
}
