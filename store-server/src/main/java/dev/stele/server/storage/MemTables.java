// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Ticker;
import dev.stele.server.storage.HistoryPruner.HistoryFiles;
import dev.stele.server.storage.HistoryPruner.TombstonePruner;
import dev.stele.server.storage.StateVersion.BaseSnapshot;
import dev.stele.server.storage.StateVersion.OpenStates;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.LargeBatch;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.WriteBatches;
import dev.stele.server.storage.scan.RocksView;
import dev.stele.server.storage.scan.SegmentCache;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksIterator;

/**
 * The state of the store: RocksDB's content with memtables on top of it. A log entry only changes
 * memory: its changes go into the active {@link MemTable}. A write-back seals that memtable, starts
 * another one, and writes the last version of each row to RocksDB, in key order and as one atomic
 * batch.
 *
 * <p><b>Reading.</b> A state ({@link StateVersion}) consists of a RocksDB snapshot, a sealed
 * memtable that is being written back, the active memtable, and the stamp up to which the active
 * one counts. A new state is published after each entry. Readers take the latest one. They never
 * wait for writers, nor writers for them: memtables keep replaced rows for as long as somebody may
 * read them ({@link VersionedRows}).
 *
 * <p><b>Crashes.</b> RocksDB always contains the changes of whole entries, up to the position that
 * its meta row names, and of as many commands of the next entry as that row names. A memtable is
 * one batch, RocksDB writes a batch to its files completely or not at all, and it flushes all
 * families together. So RocksDB may flush whenever it likes. Only history and long replies are
 * written before that batch, because they may be too large for one. Nobody reads a reply that no
 * session names, or changes after the revision in the meta row. What a crash leaves of these is
 * deleted at the next start and written again from the log.
 *
 * <p><b>Memory.</b> {@link FlushScheduler} writes memtables back in time. If it can't keep up, the
 * thread that applies entries does it itself, beyond a limit. So entries are applied only as fast
 * as RocksDB can take them.
 *
 * <p>Writing back and reclaiming exclude each other. An entry only takes the lock under which the
 * state is replaced, and nobody uses RocksDB while holding that lock.
 */
final class MemTables {
  /** The segments may use the heap size divided by this value. */
  private static final int SEGMENTS_HEAP_SHARE = 64;

  private final RocksDatabase database;
  private final MemTableBatch batch;
  private final LargeBatch rows;
  private final LongReplies longReplies;
  private final TombstonePruner pruner;
  private final OpenStates open = new OpenStates();
  private final HistoryFiles files;
  private final long maxBytes;

  /** Held while RocksDB's content is changed. */
  private final Object writingBack = new Object();

  /** Held while {@link #current} is replaced. */
  private final ReentrantLock replacing = new ReentrantLock();

  private final AtomicInteger unreleased = new AtomicInteger();
  private final LongAdder waits = new LongAdder();
  private volatile StateVersion current;

  /** The size of a wide entry that may not be written back yet, or 0. For the writing thread. */
  private long wideBytes;

  /** Receives the nanoseconds of each write-back. */
  volatile LongConsumer writeBackTimes = nanos -> {};

  /**
   * @param standing what RocksDB contains
   * @param reclaimed how far history is reclaimed
   * @param maxBytes approximate heap for all memtables; one entry may exceed it
   * @param heapBytes the node's share of the heap
   */
  MemTables(
      RocksDatabase database,
      MetaCodec.Standing standing,
      Position reclaimed,
      long maxBytes,
      long heapBytes) {
    this.database = database;
    this.maxBytes = maxBytes;
    batch = new MemTableBatch(database::id);
    batch.retainsThrough(standing.retainsThrough());
    rows = new LargeBatch(database);
    longReplies = new LongReplies(database);
    pruner = new TombstonePruner(database);
    files = new HistoryFiles(database, open);
    StoreMeta meta = standing.meta();
    BaseSnapshot base =
        snapshot(
            standing.applied(),
            meta.floor(),
            reclaimed,
            new SegmentCache(heapBytes / SEGMENTS_HEAP_SHARE));
    current =
        new StateVersion(
            standing.applied(), meta, base, MemTable.NONE, MemTable.NONE.next(), unreleased);
  }

  /**
   * Deletes history after {@code revision}, which was written before a crash and whose other
   * changes were lost.
   */
  static void removeUnfinished(RocksDatabase database, long revision) {
    BinaryWriter key = new BinaryWriter(12);
    ChangeCodec.writeKey(Position.behind(revision), key);
    byte[] from = key.toBytes();
    // A wide delete may have filled the disk with them, so whole files go at once.
    database.dropFiles(ColumnFamily.HISTORY, from, ChangeCodec.key(Position.endOf(Long.MAX_VALUE)));
    try (ReadOptions now = new ReadOptions();
        RocksIterator history = database.iterator(ColumnFamily.HISTORY, now)) {
      history.seek(from);
      database.check(ColumnFamily.HISTORY, history);
      if (history.isValid()) {
        database.deleteFrom(ColumnFamily.HISTORY, from);
      }
    }
  }

  /** The state after the last entry. */
  StateVersion current() {
    return current;
  }

  /** The state after the last entry, marked as in use by the caller. */
  StateVersion use() {
    while (true) {
      StateVersion pinned = current;
      // Fails if the next state replaced this one in between.
      if (pinned.uses().begin()) {
        return pinned;
      }
    }
  }

  /**
   * Applies an entry. Only one thread may call this.
   *
   * @return approximate heap bytes that were added
   */
  long overlay(LogPosition entry, EntryEffects effects) {
    if (current.unwrittenBytes() < wideBytes) {
      wideBytes = 0;
    }
    makeRoom(Math.max(maxBytes, wideBytes + maxBytes / 4));
    long bytes;
    replacing.lock();
    try {
      StateVersion before = current;
      boolean onlyLatestIsRead = unreleased.get() == 1;
      bytes = before.active().overlay(effects, entry.index(), onlyLatestIsRead);
      replace(entry, effects.meta(), before.base(), before.sealed(), before.active());
    } finally {
      replacing.unlock();
    }
    if (wideBytes == 0 && bytes >= maxBytes / 2) {
      wideBytes = bytes;
    }
    return bytes;
  }

  /**
   * Call before deciding a command that may change many facts. Narrow commands continue while a
   * wide one is written back, but the heap has no room for two wide ones.
   */
  void beforeWideCommand() {
    if (wideBytes > 0) {
      makeRoom(wideBytes);
      wideBytes = 0;
    }
  }

  /**
   * Applies a part of an entry and writes it back. It gets a memtable of its own: it has no stamp
   * that would hide it from the readers of earlier states. For the thread that applies entries.
   */
  void overlayPart(EntryProgress progress, EntryEffects effects) {
    synchronized (writingBack) {
      writeBackAll();
      MemTable part = MemTable.ofPart(current.applied(), progress, effects);
      replacing.lock();
      try {
        replace(current.applied(), effects.meta(), current.base(), part, current.active());
      } finally {
        replacing.unlock();
      }
      writeSealed();
    }
  }

  /** Writes the memtables back, unless a write-back in progress has already freed enough memory. */
  private void makeRoom(long limitBytes) {
    if (current.unwrittenBytes() < limitBytes) {
      return;
    }
    waits.increment();
    synchronized (writingBack) {
      if (current.unwrittenBytes() >= limitBytes) {
        writeBackAll();
      }
    }
  }

  /**
   * Writes everything to RocksDB that was applied before this call.
   *
   * @return the last entry that RocksDB then includes
   */
  LogPosition writeBack() {
    synchronized (writingBack) {
      writeBackAll();
      return current.base().applied();
    }
  }

  private void writeBackAll() {
    if (current.sealed() != MemTable.NONE) {
      // An earlier write-back sealed this memtable and failed to write it.
      writeSealed();
    }
    if (!current.applied().equals(current.base().applied())) {
      seal();
      writeSealed();
    }
  }

  private void seal() {
    replacing.lock();
    try {
      StateVersion before = current;
      MemTable sealed = before.active();
      sealed.seal(before.applied(), before.meta());
      replace(before.applied(), before.meta(), before.base(), sealed, sealed.next());
    } finally {
      replacing.unlock();
    }
  }

  private void writeSealed() {
    long beganNanos = Ticker.SYSTEM.nanos();
    MemTable sealed = current.sealed();
    BaseSnapshot before = current.base();
    longReplies.write(sealed, before.view());
    RetainedRows retained = new RetainedRows(database, before.view());
    rows.begin();
    batch.encodeHistory(
        sealed,
        new MergedView(
            before.view(),
            before.segments(),
            MemTable.NONE,
            sealed,
            sealed.changes().size(),
            sealed.sealedAt().index(),
            false),
        retained,
        rows);

    rows.write(batch.encode(sealed, retained, rows));

    Position reclaimed = before.reclaimed();
    long floor = sealed.sealedMeta().floor();
    SegmentCache segments = before.segments().after(sealed.changes());
    put(snapshot(sealed.sealedAt(), floor, reclaimed, segments), MemTable.NONE);
    writeBackTimes.accept(Ticker.SYSTEM.nanos() - beganNanos);
  }

  private BaseSnapshot snapshot(
      LogPosition applied, long floor, Position reclaimed, SegmentCache segments) {
    return new BaseSnapshot(
        database, applied, floor, reclaimed, segments, open, batch.retainsThrough() > 0);
  }

  private void renewBase() {
    BaseSnapshot base = current.base();
    put(
        snapshot(base.applied(), base.floor(), base.reclaimed(), base.segments()),
        current.sealed());
  }

  /** Makes {@code base} the state below the memtables. */
  private void put(BaseSnapshot base, MemTable sealed) {
    BaseSnapshot before = current.base();
    replacing.lock();
    try {
      StateVersion pinned = current;
      replace(pinned.applied(), pinned.meta(), base, sealed, pinned.active());
    } finally {
      replacing.unlock();
    }
    before.uses().end();
  }

  /** Publishes a new state. The caller holds {@link #replacing}. */
  private void replace(
      LogPosition applied, StoreMeta meta, BaseSnapshot base, MemTable sealed, MemTable active) {
    StateVersion before = current;
    current = new StateVersion(applied, meta, base, sealed, active, unreleased);
    before.uses().end();
  }

  /**
   * Performs a step of reclaiming: see {@link dev.stele.server.port.StateStore#reclaim}. Everything
   * below the floor that RocksDB contains has been written back already.
   */
  boolean reclaim(long through, int maxDeletes) {
    long floor = current.meta().floor();
    if (through > floor || maxDeletes < 1) {
      throw new IllegalArgumentException(
          "through " + through + " in steps of " + maxDeletes + ", and the floor is " + floor);
    }
    synchronized (writingBack) {
      if (through > current.base().floor()) {
        // Reclaim only up to the floor that RocksDB contains, because it may flush at any moment.
        writeBackAll();
      }
      BaseSnapshot base = current.base();
      if (base.reclaimed().compareTo(Position.endOf(through)) >= 0) {
        return false;
      }
      List<Tombstone> deletes = TombstonePruner.next(base, through, maxDeletes);
      Position all = Position.endOf(through);
      Position end = deletes.size() == maxDeletes ? deletes.get(maxDeletes - 1).modified() : all;
      Position reclaimed = pruner.write(deletes, base.view(), end);
      boolean more = !reclaimed.equals(all);
      if (!more && batch.retainsThrough() > 0 && batch.retainsThrough() <= through) {
        endRetaining();
      }
      // The cache is shared, or a scan that outlasts a step would be repeated until the last one.
      SegmentCache segments = base.segments();
      segments.reclaiming(through);
      if (!more) {
        segments.joinEmpty(through);
      }
      // Take a new snapshot, or an idle store would keep the deleted rows in its files.
      put(snapshot(base.applied(), base.floor(), reclaimed, segments), current.sealed());
      return more;
    }
  }

  /** The last revision of which every change is reclaimed. */
  long fullyReclaimed() {
    Position reclaimed = current.base().reclaimed();
    boolean isWhole = reclaimed.equals(Position.endOf(reclaimed.revision()));
    return isWhole ? reclaimed.revision() : Math.max(0, reclaimed.revision() - 1);
  }

  /** Records that the store retains no more rows. */
  private void endRetaining() {
    MetaCodec.Standing now = MetaCodec.MetaRows.standing(database);
    BinaryWriter row = new BinaryWriter(256);
    MetaCodec.write(
        new MetaCodec.Standing(now.format(), now.applied(), now.meta(), now.progress()), row);
    WriteBatches write = new WriteBatches();
    write.begin();
    write.put(database.id(ColumnFamily.META), MetaCodec.key(), row);
    database.write(write.end());
    batch.retainsThrough(0);
  }

  /** See {@link TombstonePruner#writtenBytes}. */
  long reclaimWrittenBytes() {
    return pruner.writtenBytes();
  }

  /**
   * Writes rows that change no state.
   *
   * @param rows encodes a batch from the present rows, which stay the same until it is written
   */
  void amend(Function<RocksView, byte[]> rows) {
    synchronized (writingBack) {
      database.write(rows.apply(current.base().view()));
      renewBase();
    }
  }

  /**
   * Copies RocksDB's files to {@code folder}, while they contain whole entries and nothing after
   * them.
   */
  void copyTo(Path folder) throws IOException {
    synchronized (writingBack) {
      database.copyTo(folder);
    }
  }

  /**
   * Deletes the files of history that nobody needs. One thread at a time.
   *
   * @param durablyReclaimed the revision through which history is reclaimed on the disk
   */
  void dropFiles(long durablyReclaimed, boolean isUrgent) {
    files.drop(durablyReclaimed, isUrgent);
  }

  /**
   * Writes a batch of old history rows into a file of its own. A file that also had new changes
   * would overlap all files in between, and RocksDB would rewrite them all.
   *
   * @return RocksDB's sequence number after the batch
   */
  long writeApart(byte[] rows) {
    // Most of the flushing happens here, where it blocks no write-back.
    database.flush();
    synchronized (writingBack) {
      database.flush();
      database.write(rows);
      database.flush();
      // Take a new snapshot, or an idle store would keep the deleted rows in its files.
      renewBase();
      return current.base().number();
    }
  }

  /** How many entries had to wait for a write-back. */
  long waits() {
    return waits.sum();
  }

  /** Releases the last state once nobody uses it. */
  void release() {
    rows.close();
    current.uses().end();
    current.base().uses().end();
  }
}
