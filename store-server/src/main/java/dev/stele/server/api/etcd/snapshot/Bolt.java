// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The layout of a bbolt file, whose numbers are little-endian. It is a sequence of pages. The first
 * two name the root of a B+tree of buckets, and each bucket is a B+tree of keys and values.
 */
final class Bolt {
  static final int MAGIC = 0xED0CDAED;
  static final int VERSION = 2;

  /** Id (8 bytes), type (2), number of elements (2), number of further pages of this node (4). */
  static final int HEADER_BYTES = 16;

  /**
   * In a branch: key offset (4), key size (4), child page (8). In a leaf: flags, key offset, key
   * size and value size (4 each). The offset counts from the element, and the value follows the
   * key.
   */
  static final int ELEMENT_BYTES = 16;

  /** The value of a bucket: its root page (8) and a counter (8). With root 0, a leaf follows. */
  static final int BUCKET_BYTES = 16;

  /**
   * Magic, version, page size and flags (4 each), root bucket (16), free list page, number of pages
   * and transaction id (8 each). A checksum of these bytes follows.
   */
  static final int META_BYTES = 56;

  static final short BRANCH = 0x01;
  static final short LEAF = 0x02;
  static final short META = 0x04;
  static final short FREE_LIST = 0x10;

  /** The flag of a leaf element whose value is a bucket. */
  static final int IS_BUCKET = 1;

  private Bolt() {}

  static ByteBuffer allocate(int bytes) {
    return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** FNV-1a of the meta record in {@code page}. */
  static long checksum(ByteBuffer page) {
    long hash = 0xcbf29ce484222325L;
    for (int i = 0; i < META_BYTES; i++) {
      hash = (hash ^ (page.get(HEADER_BYTES + i) & 0xff)) * 0x100000001b3L;
    }
    return hash;
  }
}
