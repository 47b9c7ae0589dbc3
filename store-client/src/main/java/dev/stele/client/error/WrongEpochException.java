// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The store was restored from a backup, or this is a different cluster. Discard all cached state,
 * and restart from the current state. Requests keep failing like this until you call {@link
 * dev.stele.client.StoreClient#forgetEpoch}.
 */
public final class WrongEpochException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final @Nullable Long clusterEpoch;

  public WrongEpochException(String message, @Nullable String field) {
    this(message, field, null);
  }

  public WrongEpochException(String message, @Nullable String field, @Nullable Long clusterEpoch) {
    super(Reason.WRONG_EPOCH, message, field, null);
    this.clusterEpoch = clusterEpoch;
  }

  /** The cluster epoch of the node that refused the request; empty if the node has named none. */
  public OptionalLong clusterEpoch() {
    return clusterEpoch == null ? OptionalLong.empty() : OptionalLong.of(clusterEpoch);
  }
}
