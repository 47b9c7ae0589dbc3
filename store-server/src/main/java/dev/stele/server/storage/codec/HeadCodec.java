// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.codec;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.storage.rocks.ColumnFamily;

/**
 * Encodes the index of heads: one row for each fact or tombstone of an etcd key, written and
 * deleted in the same batch. The key of a row is a zero byte and the fact's key. The value has a
 * version byte and the numbers of the {@link EtcdHead}.
 *
 * <p>The index shares the family {@code bindings}, where no other key starts with a zero byte. A
 * family of its own would exist in every store, and earlier releases refuse unknown families.
 */
public final class HeadCodec {
  public static final ColumnFamily FAMILY = ColumnFamily.BINDINGS;

  /** The bytes in the key of a row before the key of its fact. */
  public static final int PREFIX_BYTES = 1;

  private static final int VERSION = 1;

  private HeadCodec() {}

  /** Whether the row of {@code key} has a head in the store of {@code meta}. */
  public static boolean isIndexed(Key key, StoreMeta meta) {
    return meta.hasEtcd() && EtcdKeys.contains(key);
  }

  /** The key of the row for a fact's key, or for the bound of a range. */
  public static byte[] key(Bytes key) {
    byte[] row = new byte[1 + key.length()];
    System.arraycopy(key.unsafeArray(), 0, row, 1, key.length());
    return row;
  }

  public static void write(EtcdHead head, BinaryWriter out) {
    out.putByte(VERSION);
    RowCodec.writePosition(head.modified(), out);
    out.putVarint(head.createRevision());
    out.putVarint(head.version());
    out.putVarint(head.lease());
    out.putVarint(head.bodyLength());
  }

  public static EtcdHead read(Key key, BinaryReader in) throws MalformedException {
    RowCodec.requireVersion(in, VERSION);
    EtcdHead head =
        new EtcdHead(
            key,
            RowCodec.readPosition(in),
            in.readVarint(),
            in.readVarint(),
            in.readVarint(),
            in.readSize());
    in.requireEnd();
    return head;
  }
}
