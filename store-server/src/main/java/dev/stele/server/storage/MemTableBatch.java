// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.storage.codec.HeadCodec;
import dev.stele.server.storage.codec.IndexedKinds;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.RowCodec;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.codec.RowCodec.TombstoneCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.LargeBatch;
import dev.stele.server.storage.rocks.WriteBatches;
import dev.stele.server.storage.scan.VersionIndex;
import java.util.Optional;
import java.util.function.ToIntFunction;

/**
 * Encodes the rows of a memtable as write batches. History has batches of its own: some changes are
 * stored together with the rows that they replaced, and these may be much larger than the memtable.
 * One thread at a time uses it.
 */
final class MemTableBatch {
  /** Where the rows of a memtable go: see {@link RetainedRows}. The defaults retain nothing. */
  interface Slots {
    default byte[] rowKey(Key key) {
      return key.bytes().unsafeArray();
    }

    default IndexedKinds indexedKinds() {
      return IndexedKinds.NONE;
    }

    default boolean isRetainedBy(Change change) {
      return false;
    }

    /** The revision of the last change that retains a fact; 0 if none does. */
    default long lastRevision() {
      return 0;
    }
  }

  /** The size at which a batch of history ends. */
  private static final int HISTORY_BYTES = 256 << 10;

  private final int factsId;
  private final int historyId;
  private final int tombstonesId;
  private final int sessionsId;
  private final int leasesId;
  private final int bindingsId;
  private final int headsId;
  private final int versionsId;
  private final int metaId;
  private final BinaryWriter key = new BinaryWriter(16);
  private final BinaryWriter value = new BinaryWriter(1024);

  /** The facts of a full memtable fit without a copy. */
  private final WriteBatches batch = new WriteBatches(1 << 20);

  /** See {@link MetaCodec.Standing#retainsThrough}. */
  private long retainsThrough;

  /**
   * @param id RocksDB's number of a family
   */
  MemTableBatch(ToIntFunction<ColumnFamily> id) {
    this.factsId = id.applyAsInt(ColumnFamily.FACTS);
    this.historyId = id.applyAsInt(ColumnFamily.HISTORY);
    this.tombstonesId = id.applyAsInt(ColumnFamily.TOMBSTONES);
    this.sessionsId = id.applyAsInt(ColumnFamily.SESSIONS);
    this.leasesId = id.applyAsInt(ColumnFamily.LEASES);
    this.bindingsId = id.applyAsInt(ColumnFamily.BINDINGS);
    this.headsId = id.applyAsInt(HeadCodec.FAMILY);
    this.versionsId = id.applyAsInt(VersionIndex.FAMILY);
    this.metaId = id.applyAsInt(ColumnFamily.META);
  }

  long retainsThrough() {
    return retainsThrough;
  }

  void retainsThrough(long revision) {
    retainsThrough = revision;
  }

  /**
   * Writes the history of {@code memTable}, which is sealed, in order.
   *
   * @param state the state after the memtable
   */
  void encodeHistory(MemTable memTable, MergedView state, RetainedRows retained, LargeBatch rows) {
    ChangeList changes = memTable.changes();
    batch.begin(rows);
    for (int i = 0; i < changes.size(); i++) {
      Change change = changes.get(i);
      Optional<Row> copy = Optional.empty();
      if (HistoryDistance.isFar(change.at(), change.previous())) {
        boolean replacesStoredFact =
            !(change instanceof Change.Put put && put.creates())
                && !state.isInMemory(change.previous());
        copy = replacesStoredFact && retained.retain(change) ? copy : state.before(change);
        if (copy.isPresent()) {
          retained.copied(copy.get());
        }
      }
      key.clear();
      ChangeCodec.writeKey(change.at(), key);
      value.clear();
      ChangeCodec.write(change, copy, value);
      if (value.length() < WriteBatches.LARGE_VALUE_BYTES) {
        batch.put(historyId, key, value);
      } else {
        batch.putLarge(historyId, key.toBytes(), value);
      }
      if (batch.sizeBytes() >= HISTORY_BYTES) {
        rows.write(batch.end());
        batch.begin(rows);
      }
    }
    rows.write(batch.end());
  }

  /**
   * Encodes everything else in {@code memTable}, which is sealed: one put or delete for each row,
   * without the replies that {@link LongReplies} wrote.
   */
  byte[] encode(MemTable memTable, Slots retained, WriteBatches.Overflow overflow) {
    batch.begin(overflow);
    retainsThrough = Math.max(retainsThrough, retained.lastRevision());
    IndexedKinds indexed = retained.indexedKinds();
    for (VersionedRows.Cell<Key, Row> cell : memTable.rows().sorted()) {
      put(retained.rowKey(cell.key()), cell.newest());
      if (HeadCodec.isIndexed(cell.key(), memTable.sealedMeta())
          || indexed.contains(cell.key().kind())) {
        putHead(cell.newest(), memTable.sealedMeta().featureLevel());
      }
    }
    ChangeList changes = memTable.changes();
    for (int i = 0; i < changes.size(); i++) {
      putIndexes(changes.get(i), retained);
    }
    for (VersionedRows.Cell<SessionId, Optional<Session>> cell : memTable.sessions().sorted()) {
      putSession(cell.key(), cell.newest());
    }
    for (VersionedRows.Cell<Bytes, Optional<Bytes>> cell : memTable.replies().sorted()) {
      // Replies that still exist were written before.
      if (cell.newest().isEmpty()) {
        batch.delete(sessionsId, cell.key().unsafeArray());
      }
    }
    for (VersionedRows.Cell<String, LeaseState> cell : memTable.leaseStates().sorted()) {
      putLeaseState(cell.key(), cell.newest());
    }
    for (VersionedRows.Cell<Bytes, Boolean> cell : memTable.bindings().sorted()) {
      putBinding(cell.key(), cell.newest());
    }
    value.clear();
    MetaCodec.write(
        new MetaCodec.Standing(
            MetaCodec.FORMAT,
            memTable.sealedAt(),
            memTable.sealedMeta(),
            memTable.progress(),
            retainsThrough),
        value);
    batch.put(metaId, MetaCodec.key(), value);
    return batch.end();
  }

  /** The size of the buffer. */
  int capacityBytes() {
    return batch.capacityBytes();
  }

  private void putIndexes(Change change, Slots retained) {
    if (change instanceof Change.Deleted deleted) {
      putDelete(deleted.row());
    } else if (retained.isRetainedBy(change)) {
      // Reclaiming must visit this put like a delete.
      putDelete(new Tombstone(change.key(), change.at()));
    }
    if (VersionIndex.hasRowFor(change)) {
      putVersion(change);
    }
  }

  private void put(byte[] rowKey, Row row) {
    value.clear();
    RowCodec.write(row, value);
    if (value.length() < WriteBatches.LARGE_VALUE_BYTES) {
      batch.put(factsId, rowKey, value);
    } else {
      batch.putLarge(factsId, rowKey, value);
    }
  }

  private void putHead(Row row, int featureLevel) {

    value.clear();
    HeadCodec.write(row, featureLevel, value);
    batch.put(headsId, HeadCodec.key(row.key().bytes()), value);
  }

  private void putVersion(Change change) {
    key.clear();
    VersionIndex.writeKey(change.key(), change.at(), key);
    value.clear();
    batch.put(versionsId, key, value);
  }

  private void putDelete(Tombstone tombstone) {
    key.clear();
    TombstoneCodec.writeKey(tombstone.modified(), key);
    value.clear();
    TombstoneCodec.write(tombstone, value);
    batch.put(tombstonesId, key, value);
  }

  private void putSession(SessionId id, Optional<Session> session) {
    key.clear();
    SessionCodec.writeKey(id, key);
    if (session.isEmpty()) {
      batch.delete(sessionsId, key);
      return;
    }
    value.clear();
    SessionCodec.write(session.get(), value);
    batch.put(sessionsId, key, value);
  }

  private void putLeaseState(String name, LeaseState leaseState) {
    key.clear();
    LeaseRows.writeKey(name, key);
    if (leaseState.equals(LeaseState.NONE)) {
      batch.delete(leasesId, key);
      return;
    }
    value.clear();
    LeaseRows.write(leaseState, value);
    batch.put(leasesId, key, value);
  }

  private void putBinding(Bytes row, boolean bound) {
    if (bound) {
      value.clear();
      batch.put(bindingsId, row.unsafeArray(), value);
    } else {
      batch.delete(bindingsId, row.unsafeArray());
    }
  }
}
