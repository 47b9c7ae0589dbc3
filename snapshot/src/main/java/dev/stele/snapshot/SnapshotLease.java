// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.util.Objects;

/**
 * The lease that a fact is bound to.
 *
 * @param name without the kind: {@code controllers/scheduler}
 * @param token the holder's fencing token
 */
public record SnapshotLease(String name, long token) {
  public SnapshotLease {
    Objects.requireNonNull(name, "name");
  }
}
