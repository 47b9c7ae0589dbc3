// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/** The requested history is compacted. Restart from the current state. */
public final class CompactedException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final long floor;

  public CompactedException(String message, @Nullable String field, long floor) {
    this(message, field, floor, null);
  }

  public CompactedException(
      String message, @Nullable String field, long floor, @Nullable ErrorCause errorCause) {
    super(Reason.COMPACTED, message, field, null, errorCause);
    this.floor = floor;
  }

  /** The compaction revision: the oldest revision that can still be read; 0 if unknown. */
  public long floor() {
    return floor;
  }
}
