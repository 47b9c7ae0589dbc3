// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.Reason;
import org.jspecify.annotations.Nullable;

/**
 * Why a request was refused, or why a watch ended.
 *
 * @param field of the request, as a Protobuf path; empty if none is at fault
 * @param message human-readable
 * @param floor with COMPACTED, the oldest revision whose state can be read; 0 otherwise
 */
public record WatchError(
    Reason reason, String field, String message, long floor, @Nullable Cause cause) {
  /** Refuses or ends a watch that requires a leader. */
  public static final WatchError NO_LEADER =
      of(Reason.NO_QUORUM, "", "this node has no contact with a leader");

  public static WatchError of(Reason reason, String field, String message) {
    return new WatchError(reason, field, message, 0, null);
  }

  static WatchError compacted(String field, long revision, long floor) {
    return new WatchError(
        Reason.COMPACTED,
        field,
        "revision "
            + revision
            + " is compacted; only changes after revision "
            + floor
            + " are available",
        floor,
        null);
  }
}
