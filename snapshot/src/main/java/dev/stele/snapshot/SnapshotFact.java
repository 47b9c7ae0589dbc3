// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.util.Objects;
import java.util.Optional;

/**
 * A fact as it was at the snapshot's revision. The body is not copied: do not change it.
 *
 * @param key with its kind, for example {@code desired/prod/web}
 * @param body as it is stored
 * @param createRevision revision of the put that created the fact
 * @param modRevision revision of its last put
 * @param version 1 when it is created, incremented by each later put
 * @param lease the lease that the fact is bound to, if any
 * @param by the author of the last put; empty if unknown, as in all files of format 1
 * @param timeMillis the time of the last put, in milliseconds since 1970; 0 if unknown
 */
// A snapshot may have millions of facts. Copying each body would only provide value equality, which
// no caller needs.
@SuppressWarnings("ArrayRecordComponent")
public record SnapshotFact(
    String key,
    byte[] body,
    long createRevision,
    long modRevision,
    long version,
    Optional<SnapshotLease> lease,
    String by,
    long timeMillis) {
  public SnapshotFact {
    Objects.requireNonNull(key, "key");
    Objects.requireNonNull(body, "body");
    Objects.requireNonNull(lease, "lease");
    Objects.requireNonNull(by, "by");
  }

  /** A fact whose author and time are unknown. */
  public SnapshotFact(
      String key,
      byte[] body,
      long createRevision,
      long modRevision,
      long version,
      Optional<SnapshotLease> lease) {
    this(key, body, createRevision, modRevision, version, lease, "", 0);
  }

  /** The kind: the part of the key before its first slash. */
  public String kind() {
    int slash = key.indexOf('/');
    return slash < 0 ? key : key.substring(0, slash);
  }
}
