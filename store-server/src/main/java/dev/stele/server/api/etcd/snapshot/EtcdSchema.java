// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;

/** What etcd keeps in the buckets of its database. */
final class EtcdSchema {
  /** Each change, as a {@code KeyValue} under its {@link #revisionKey}. */
  static final ByteString KEYS = ByteString.copyFromUtf8("key");

  /** Each lease under its big-endian id, as a message with the id and the TTL in seconds. */
  static final ByteString LEASES = ByteString.copyFromUtf8("lease");

  static final ByteString META = ByteString.copyFromUtf8("meta");
  static final ByteString USERS = ByteString.copyFromUtf8("authUsers");

  /** Has {@link #AUTH_ENABLED}, as one byte. */
  static final ByteString AUTH = ByteString.copyFromUtf8("auth");

  static final ByteString AUTH_ENABLED = ByteString.copyFromUtf8("authEnabled");

  /** In {@link #META}: the index of the last applied log entry. */
  static final ByteString CONSISTENT_INDEX = ByteString.copyFromUtf8("consistent_index");

  /** In {@link #META}. etcd's revision after a restore is at least the compaction revision. */
  static final List<ByteString> COMPACTION_KEYS =
      List.of(
          ByteString.copyFromUtf8("finishedCompactRev"),
          ByteString.copyFromUtf8("scheduledCompactRev"));

  static final int LEASE_ID_FIELD = 1;
  static final int LEASE_TTL_FIELD = 2;

  static final int REVISION_BYTES = 17;

  /** Follows the revision key of a delete. */
  static final byte TOMBSTONE = 't';

  static final int CHECKSUM_BYTES = 32;

  private EtcdSchema() {}

  /**
   * @param index orders the changes of one revision
   */
  static ByteString revisionKey(long revision, long index) {
    return ByteString.copyFrom(
        ByteBuffer.allocate(REVISION_BYTES)
            .putLong(revision)
            .put((byte) '_')
            .putLong(index)
            .array());
  }

  static MessageDigest checksum() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }
}
