// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fingerprint.Xxh64;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.Throttle;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.WriteBatch;

/**
 * A sample of each key's changes, so that a read of a past revision need not walk back through all
 * later ones. The key of a row is the byte 1, a hash of the changed key, and the position of the
 * change. Its value is empty.
 *
 * <p>A row is only a hint, which a reader checks against history. So the index needs no store
 * format of its own, and may lack the changes that an earlier release wrote. It shares the family
 * {@code bindings}, where no other key starts with that byte.
 */
public final class VersionIndex {
  public static final ColumnFamily FAMILY = ColumnFamily.BINDINGS;

  /** A row for each change would cost a third of the write throughput. */
  public static final int VERSIONS_PER_ROW = 8;

  /** Beside a body of this size a row costs nothing, and each step of a walk costs much. */
  private static final int LARGE_BODY_BYTES = 4 << 10;

  private static final byte PREFIX = 1;
  private static final int POSITION_OFFSET = 1 + Long.BYTES;
  private static final int STEP_ROWS = 4096;

  private final RocksDatabase database;

  /** The rows through this revision have been deleted since the store was opened. */
  private long prunedThrough;

  public VersionIndex(RocksDatabase database) {
    this.database = database;
  }

  public static boolean hasRowFor(Change change) {
    if (!(change instanceof Change.Put put) || change.previous().equals(Position.NONE)) {
      return false;
    }
    // A key that is deleted and created over and over never reaches a high version.
    return put.creates()
        ? Xxh64.hash(change.at().revision(), 0) % (VERSIONS_PER_ROW / 2) == 0
        : put.fact().version() % VERSIONS_PER_ROW == 0
            || put.fact().body().length() >= LARGE_BODY_BYTES;
  }

  public static void writeKey(Key key, Position at, BinaryWriter out) {
    out.putByte(PREFIX);
    out.putLong(Xxh64.hash(key.bytes().unsafeArray(), 0));
    ChangeCodec.writeKey(at, out);
  }

  /** The first sampled position from {@code from} on, of {@code key} or another with its hash. */
  static Optional<Position> next(
      RocksDatabase database, ReadOptions options, Key key, Position from) {
    try (Slice end = new Slice(row(key, Position.endOf(Long.MAX_VALUE)));
        ReadOptions bounded = new ReadOptions(options).setIterateUpperBound(end);
        RocksIterator iterator = database.iterator(FAMILY, bounded)) {
      iterator.seek(row(key, from));
      database.check(FAMILY, iterator);
      database.countRowsRead(1);
      return iterator.isValid() ? Optional.of(position(iterator.key())) : Optional.empty();
    }
  }

  private static byte[] row(Key key, Position at) {
    BinaryWriter out = new BinaryWriter(POSITION_OFFSET + Long.BYTES + Integer.BYTES);
    writeKey(key, at, out);
    return out.finish();
  }

  private static Position position(byte[] row) {
    ByteBuffer in = ByteBuffer.wrap(row).position(POSITION_OFFSET);
    return new Position(in.getLong(), in.getInt());
  }

  /**
   * Deletes the rows of reclaimed history. That reads the whole index, so it waits until they are
   * about a quarter of it. One thread at a time.
   */
  public void prune(long reclaimed, long revision, Throttle pace) throws InterruptedException {
    if (reclaimed == prunedThrough || 4 * (reclaimed - prunedThrough) < revision - prunedThrough) {
      return;
    }
    Optional<byte[]> from = Optional.of(new byte[] {PREFIX});
    while (from.isPresent()) {
      from = pruneStep(from.get(), reclaimed);
      if (from.isPresent() && !pace.next()) {
        return;
      }
    }
    prunedThrough = reclaimed;
  }

  /** Returns the row at which the next step starts. */
  private Optional<byte[]> pruneStep(byte[] from, long reclaimed) {
    ColumnFamilyHandle family = database.handle(database.id(FAMILY));
    try (WriteBatch batch = new WriteBatch();
        Slice end = new Slice(new byte[] {PREFIX + 1});
        ReadOptions bounded = new ReadOptions().setFillCache(false).setIterateUpperBound(end);
        RocksIterator iterator = database.iterator(FAMILY, bounded)) {
      iterator.seek(from);
      for (int rows = 0; rows < STEP_ROWS && iterator.isValid(); rows++) {
        byte[] row = iterator.key();
        if (position(row).revision() <= reclaimed) {
          batch.delete(family, row);
        }
        iterator.next();
      }
      database.check(FAMILY, iterator);
      if (batch.count() > 0) {
        database.write(batch);
      }
      return iterator.isValid() ? Optional.of(iterator.key()) : Optional.empty();
    } catch (RocksDBException e) {
      throw new StoreFault("cannot prune the index of versions in " + database.directory(), e);
    }
  }
}
