// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.rocks.RocksDatabase;
import org.jspecify.annotations.Nullable;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteBatch;

/**
 * Writes several encoded {@link WriteBatches} as one atomic batch. It collects them outside the
 * heap, which has no room for a second and third copy of the keys of a wide delete.
 */
final class LargeBatch implements AutoCloseable {
  private final RocksDatabase database;
  private @Nullable WriteBatch collected;

  LargeBatch(RocksDatabase database) {
    this.database = database;
  }

  /** Adds the rows of {@code encoded}. */
  void add(byte[] encoded) {
    WriteBatch batch = collected == null ? new WriteBatch() : collected;
    collected = batch;
    try {
      BinaryReader in = new BinaryReader(encoded);
      in.readLong(); // The sequence number, which RocksDB sets.
      for (int left = Integer.reverseBytes(in.readInt()); left > 0; left--) {
        int tag = in.readByte();
        ColumnFamilyHandle family = database.handle(in.readSize());
        byte[] key = in.readSized().unsafeArray();
        if (tag == WriteBatches.PUT_IN_FAMILY) {
          batch.put(family, key, in.readSized().unsafeArray());
        } else {
          batch.delete(family, key);
        }
      }
      in.requireEnd();
    } catch (MalformedException | RocksDBException e) {
      throw new StoreFault("cannot build a write batch for " + database.directory(), e);
    }
  }

  /** Writes all rows that were added, and those of {@code last}. */
  void write(byte[] last) {
    WriteBatch batch = collected;
    if (batch == null) {
      database.write(last);
    } else {
      add(last);
      database.write(batch);
    }
  }

  @Override
  public void close() {
    if (collected != null) {
      collected.close();
    }
  }
}
