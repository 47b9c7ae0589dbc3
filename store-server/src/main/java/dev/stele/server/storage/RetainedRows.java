// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.storage.codec.IndexedKinds;
import dev.stele.server.storage.codec.RowCodec;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.WriteBatches;
import dev.stele.server.storage.scan.RocksView;
import dev.stele.server.storage.scan.RowSlots;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides, for one write-back, which replaced facts stay where they are. History needs the old
 * facts that a change replaces, and normally gets a copy. If the copies would be large, or the disk
 * is short of space, the facts are retained in their {@link RowSlots} instead, until their changes
 * are reclaimed. So a delete or an overwrite needs no space for the values that it replaces.
 */
final class RetainedRows implements MemTableBatch.Slots {
  /** What one write-back may copy. */
  static final long COPY_MAX_BYTES = 8L << 20;

  /** The disk is measured again after this many copied bytes. */
  private static final long CHECK_BYTES = 256 << 10;

  /** The free space that copies leave if there is no reserve. */
  private static final long FREE_MIN_BYTES = 16L << 20;

  /** A step of reclaiming ends once it has moved this many bytes between slots. */
  private static final long STEP_BYTES = 1 << 20;

  private final RocksDatabase database;
  private final RocksView base;

  private final Map<Key, Position> changes = new HashMap<>();
  private long copiedBytes;
  private long nextCheckBytes;
  private long lastRevision;

  RetainedRows(RocksDatabase database, RocksView base) {
    this.database = database;
    this.base = base;
  }

  /**
   * Whether to retain the fact in RocksDB that {@code change} replaces. Call in history's order.
   */
  boolean retain(Change change) {
    if (changes.isEmpty() && mayCopy()) {
      return false;
    }
    changes.put(change.key(), change.at());
    lastRevision = change.at().revision();
    return true;
  }

  private boolean mayCopy() {
    if (copiedBytes < nextCheckBytes) {
      return true;
    }
    nextCheckBytes = copiedBytes + CHECK_BYTES;
    long reserve = database.limits().reserveBytes();
    return copiedBytes < COPY_MAX_BYTES
        && database.freeAfterFlushBytes() > Math.max(reserve / 4 * 5, FREE_MIN_BYTES);
  }

  void copied(Row row) {
    copiedBytes += row instanceof Fact fact ? fact.sizeBytes() : 0;
  }

  @Override
  public IndexedKinds indexedKinds() {
    return base.indexedKinds();
  }

  @Override
  public boolean isRetainedBy(Change change) {
    return change.at().equals(changes.get(change.key()));
  }

  @Override
  public long lastRevision() {
    return lastRevision;
  }

  @Override
  public byte[] rowKey(Key key) {
    return RowSlots.key(key, base.lastSlot(key) + (changes.containsKey(key) ? 1 : 0));
  }

  /**
   * Adds to {@code batch} what frees the facts that the first of {@code reclaimed} retain: each
   * key's later rows move into the first slots.
   *
   * @param reclaimed deletes and retaining puts, in history's order
   * @return how many of them it has handled; at least one, unless there is none
   */
  static int release(List<Tombstone> reclaimed, RocksView view, int familyId, WriteBatches batch) {
    Map<Key, Integer> freed = new HashMap<>();
    BinaryWriter value = new BinaryWriter(64);
    int handled = 0;
    while (handled < reclaimed.size() && (handled == 0 || batch.sizeBytes() < STEP_BYTES)) {
      Tombstone change = reclaimed.get(handled++);
      Key key = change.key();
      int last = view.lastSlot(key);
      int before = freed.getOrDefault(key, 0);
      int first = before;
      if (last > 0
          && view.row(key, last).orElseThrow().modified().compareTo(change.modified()) <= 0) {
        first = last;
      }
      while (first < last
          && view.row(key, first).orElseThrow().modified().compareTo(change.modified()) < 0) {
        first++;
      }
      for (int slot = 0; first > before && slot <= last; slot++) {
        if (first + slot <= last) {
          value.clear();
          RowCodec.write(view.row(key, first + slot).orElseThrow(), value);
          batch.put(familyId, RowSlots.key(key, slot), value);
        } else {
          batch.delete(familyId, RowSlots.key(key, slot));
        }
      }
      freed.put(key, first);
    }
    return handled;
  }
}
