// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.DiskCheck;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Receiver;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.StoreFault;
import dev.stele.server.port.Ticker;
import dev.stele.server.storage.StateVersion.PermissionsCache;
import dev.stele.server.storage.StateVersion.ReadSnapshot;
import dev.stele.server.storage.StateVersion.RefCount;
import dev.stele.server.storage.StoreDirectory.LiveDatabase;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.MetaCodec.MetaRows;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.FileMerger;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.SpaceLimits;
import dev.stele.server.storage.rocks.Throttle;
import dev.stele.server.storage.scan.SegmentCache;
import dev.stele.server.storage.scan.StoreVerifier;
import dev.stele.server.storage.scan.VersionIndex;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * A state store on RocksDB, with the latest changes in memory: see {@link MemTables}. RocksDB
 * writes no write-ahead log, because the Raft log is one, and flushes all column families together.
 *
 * <p>Readers and the writing thread never wait for each other: readers use the state after the last
 * entry.
 */
public final class RocksStateStore implements StateStore {
  static final String NAME = "the store";

  /**
   * A memtable may use RocksDB's write buffer size divided by this value: half of one family's
   * share.
   */
  private static final int BUFFERS_SHARE = 18;

  /** A memtable may use the heap size divided by this value. */
  private static final int HEAP_SHARE = 64;

  /**
   * The number of memtables that may wait to be written back before the thread that applies entries
   * has to wait.
   */
  private static final int MEM_TABLES_MAX = 8;

  /** A larger memtable would outlive the young generation. */
  private static final long WRITE_BACK_BYTES = 1 << 20;

  /** More than a typical row has besides its key and body. */
  private static final int ROW_BYTES = 128;

  private final RocksDatabase database;
  private final Checkpoints checkpoints;
  private final Receiver intake;
  private final MemTables memTables;
  private final FileMerger merger;
  private final RowPruner pruner;
  private final VersionIndex versions;
  private final HeadHasher heads;
  private final long memTableBytes;
  private final long quotaBytes;
  private final LatestView latest;
  private final PermissionsCache permissions = new PermissionsCache();
  private final CountDownLatch unused = new CountDownLatch(1);

  /** Calls in progress and open snapshots. */
  private final RefCount uses = new RefCount(unused::countDown);

  private final Object flushing = new Object();
  private final Object closing = new Object();
  private boolean released;
  private volatile EntryProgress progress;
  private volatile LogPosition durable;
  private volatile long spareBytes = Long.MAX_VALUE;
  private volatile long spareBytesForDeletes = Long.MAX_VALUE;
  private volatile long freedThrough = Long.MAX_VALUE;
  private volatile Optional<FlushTrigger> flushTrigger = Optional.empty();
  private volatile Runnable floorListener = () -> {};

  private RocksStateStore(
      StoreDirectory layout,
      LiveDatabase live,
      StorageSettings settings,
      MetaCodec.Standing standing,
      Position reclaimed) {
    database = live.database();
    checkpoints = new CheckpointWriter(this, layout, FileHash.resting(Ticker.SYSTEM));
    intake =
        new CheckpointReceiver(
            this,
            new StoreDirectory(database.anchoredParent(), layout.disk()),
            live.number() + 1,
            FileHash.quick());
    long shareBytes =
        Math.min(settings.writeBufferBytes() / BUFFERS_SHARE, settings.heapBytes() / HEAP_SHARE);
    memTableBytes = Math.min(shareBytes, WRITE_BACK_BYTES);
    memTables =
        new MemTables(
            database, standing, reclaimed, MEM_TABLES_MAX * shareBytes, settings.heapBytes());
    quotaBytes = settings.quotaBytes();
    merger = new FileMerger(database);
    pruner = new RowPruner(database, memTables);
    versions = new VersionIndex(database);
    heads = new HeadHasher(database, memTables);
    durable = standing.applied();
    progress = standing.progress();
    latest = new LatestView(settings.rowCacheBytes(), uses, memTables);
  }

  /**
   * Opens the store in {@code directory}, or creates an empty one. The applied position is then the
   * durable one.
   *
   * <p>If a complete copy of another node's state was received ({@link #intake}), it replaces this
   * node's state, unless this node has reached the same position by itself. Checkpoints that were
   * open before a restart are deleted.
   *
   * @throws StoreFault if the store is damaged, has a newer format, or is in use by another process
   */
  public static RocksStateStore open(Path directory, StorageSettings settings) {
    return open(directory, settings, DurableFiles.REAL);
  }

  static RocksStateStore open(Path directory, StorageSettings settings, DurableFiles disk) {
    StoreDirectory layout = new StoreDirectory(directory, disk);
    LiveDatabase live = LiveDatabase.open(layout, settings);
    RocksDatabase database = live.database();
    try {
      MetaCodec.Standing standing = MetaRows.standing(database);
      MemTables.removeUnfinished(database, standing.meta().revision());
      long unused = database.adjustCompactions();
      return new RocksStateStore(layout, live, settings, standing, MetaRows.reclaimed(database));
    } catch (RuntimeException | Error e) {
      database.close();
      throw e;
    }
  }

  /**
   * Whether {@code directory} contains a store, in any format. Only file names are checked, so the
   * store may still be damaged.
   */
  public static boolean isIn(Path directory) throws IOException {
    StoreDirectory layout = new StoreDirectory(directory, DurableFiles.REAL);
    OptionalInt live = layout.live();
    return live.isPresent() && StoreDirectory.isDatabase(layout.database(live.getAsInt()));
  }

  /**
   * Makes copies of this state for other nodes, as long as the store is open. They share disk space
   * with the store, and keep it when the store frees it: {@link CheckpointWriter} says how much
   * that can be.
   */
  public Checkpoints checkpoints() {
    return checkpoints;
  }

  /** Whether {@code directory} contains a copy of another node's state, complete or not. */
  public static boolean hasCopy(Path directory) throws IOException {
    StoreDirectory layout = new StoreDirectory(directory, DurableFiles.REAL);
    return layout.next().isPresent() || layout.incoming().isPresent();
  }

  /**
   * Receives a copy of another node's state, one at a time, while the store is open. The copy takes
   * its full size on the disk next to this state, until the next opening.
   */
  public Receiver intake() {
    return intake;
  }

  /**
   * Copies the durable state to a new folder. It includes everything that was applied before this
   * call.
   */
  void copyTo(Path folder) throws IOException {
    uses.beginOrThrow(NAME);
    try {
      LogPosition unused = flush();
      memTables.copyTo(folder);
    } finally {
      uses.done();
    }
  }

  @Override
  public View latest() {
    requireOpen();
    return latest;
  }

  @Override
  public Snapshot snapshot() {
    uses.beginOrThrow(NAME);
    StateVersion pinned = memTables.use();
    return new ReadSnapshot(
        pinned,
        permissions,
        latest.offHeapRows(),
        () -> {
          pinned.uses().done();
          uses.done();
        });
  }

  @Override
  public StoreMeta meta() {
    requireOpen();
    return memTables.current().meta();
  }

  @Override
  public LogPosition applied() {
    requireOpen();
    return memTables.current().applied();
  }

  @Override
  public LogPosition durable() {
    requireOpen();
    return durable;
  }

  @Override
  public void commit(LogPosition entry, EntryEffects effects) {
    uses.beginOrThrow(NAME);
    try {
      StateVersion before = memTables.current();
      requireBeyond(before.applied(), entry);
      latest.committed(effects);
      long bytes = memTables.overlay(entry, effects);
      progress = EntryProgress.NONE;
      committed(before.meta(), effects, bytes);
    } finally {
      uses.done();
    }
  }

  @Override
  public void commitPart(EntryProgress newProgress, EntryEffects effects) {
    uses.beginOrThrow(NAME);
    try {
      StoreMeta before = memTables.current().meta();
      latest.committed(effects);
      memTables.overlayPart(newProgress, effects);
      progress = newProgress;
      committed(before, effects, 0);
    } finally {
      uses.done();
    }
  }

  private void committed(StoreMeta before, EntryEffects effects, long unwrittenBytes) {
    flushTrigger.ifPresent(trigger -> trigger.committed(effects.changes().size(), unwrittenBytes));
    if (effects.meta().floor() != before.floor()) {
      floorListener.run();
    }
  }

  @Override
  public EntryProgress progress() {
    return progress;
  }

  private static void requireBeyond(LogPosition applied, LogPosition entry) {
    if (entry.index() <= applied.index() || entry.term() < applied.term()) {
      throw new IllegalArgumentException(entry + " is not beyond " + applied);
    }
  }

  @Override
  public LogPosition flush() {
    return flush(false);
  }

  private LogPosition flush(boolean freesSpace) {
    uses.beginOrThrow(NAME);
    try {
      synchronized (flushing) {
        flushTrigger.ifPresent(FlushTrigger::flushing);
        LogPosition applied = memTables.writeBack();
        // Read this before the flush: only what the flush makes durable counts.
        long reclaimed = memTables.current().base().reclaimed().revision();
        database.flush();
        durable = applied;
        memTables.dropFiles(reclaimed, freesSpace);
        return applied;
      }
    } finally {
      uses.done();
    }
  }

  /** Writes the memtables back to RocksDB without waiting for the disk. Any thread. */
  void writeBack() {
    uses.beginOrThrow(NAME);
    try {
      flushTrigger.ifPresent(FlushTrigger::writingBack);
      memTables.writeBack();
    } finally {
      uses.done();
    }
  }

  @Override
  public boolean reclaim(long through, int maxDeletes) {
    uses.beginOrThrow(NAME);
    try {
      return memTables.reclaim(through, maxDeletes);
    } finally {
      uses.done();
    }
  }

  @Override
  public long reclaimed() {
    requireOpen();
    return memTables.current().base().reclaimed().revision();
  }

  /** Unlike {@link #reclaimed}, this excludes a revision whose deletes are reclaimed in part. */
  long fullyReclaimed() {
    return memTables.fullyReclaimed();
  }

  /**
   * Rewrites the database's files without the rows that were deleted and reclaimed: see {@link
   * SpaceReclaimer}. Needs some free space meanwhile. Blocks for long; one thread at a time.
   */
  Rewrite giveBack(Throttle pace, LongSupplier freeBytes) throws InterruptedException {
    uses.beginOrThrow(NAME);
    try {
      flush(true);
      if (!pruner.prune(pace)) {
        return new Rewrite(-1, OptionalLong.empty());
      }
      long number = memTables.current().base().number();
      boolean kept = database.isReadBefore(number);
      // Either family may free the space that the other one needs, so both are tried.
      long history =
          database.rewrite(ColumnFamily.HISTORY, null, null, Long.MAX_VALUE, pace, freeBytes);
      // The rewrite has moved files out of level 0, where they cannot be dropped.
      flush(true);
      long live = kept ? Long.MAX_VALUE : liveBytes();
      long facts = database.rewrite(ColumnFamily.FACTS, null, null, live, pace, freeBytes);
      long missing = history == 0 || facts == 0 ? history + facts : Math.min(history, facts);
      // These hold only keys, but keys can be most of a store.
      for (ColumnFamily keys : List.of(ColumnFamily.TOMBSTONES, ColumnFamily.BINDINGS)) {
        if (missing >= 0) {
          long more = database.rewrite(keys, null, null, Long.MAX_VALUE, pace, freeBytes);
          missing = missing == 0 || more < 0 ? more : missing;
        }
      }
      return new Rewrite(missing, kept ? OptionalLong.of(number) : OptionalLong.empty());
    } finally {
      uses.done();
    }
  }

  /** At least the size of the rows of {@code facts}, with a step's worth of tombstones. */
  private long liveBytes() {
    StoreMeta meta = meta();
    long facts = meta.usage().byKind().values().stream().mapToLong(Long::longValue).sum();
    return MetaRows.standing(database).retainsThrough() > 0
        ? Long.MAX_VALUE
        : meta.usage().bytes() + facts * ROW_BYTES + database.limits().stepBytes();
  }

  /** See {@link MemTables#reclaimWrittenBytes}. */
  long reclaimWrittenBytes() {
    return memTables.reclaimWrittenBytes();
  }

  @Override
  public long freedThrough() {
    return freedThrough;
  }

  void freedThrough(long revision) {
    freedThrough = revision;
  }

  /**
   * The disk space that the writes so far will still take: their flushes, and a compaction beyond
   * the half of the reserve that is meant for it. Also pauses the compactions that would not fit.
   * Call it regularly, from any thread. 0 once the store is closed.
   */
  public long measurePendingBytes() {
    if (!uses.begin()) {
      return 0;
    }
    try {
      SpaceLimits limits = database.limits();
      long compaction = database.adjustCompactions();
      if (limits.reserveBytes() == 0) {
        return 0;
      }
      // Each change is written to facts and to history, and a deleted key to two more families.
      long unwritten = 2 * unwrittenBytes();
      long flushes = database.unflushedBytes() + unwritten;
      long free = database.usableBytes() - flushes;
      long half = limits.reserveBytes() / 2;
      spareBytes = free - Math.max(half, compaction);
      spareBytesForDeletes = free - unwritten - limits.keptFromDeletesBytes(compaction);
      return flushes + Math.max(0, compaction - half);
    } finally {
      uses.done();
    }
  }

  @Override
  public long quotaBytes() {
    return quotaBytes;
  }

  @Override
  public long spareBytes() {
    return spareBytes;
  }

  @Override
  public long spareBytesForDeletes() {
    return spareBytesForDeletes;
  }

  /**
   * @param missingBytes the free space that it lacked; 0 if it is complete, and -1 if the throttle
   *     ended it
   * @param keptForReaders the argument for {@link #isReadBefore}, if a reader of an older state
   *     kept deleted rows in the files
   */
  record Rewrite(long missingBytes, OptionalLong keptForReaders) {}

  /** The free space that the database sees, less what it has yet to flush. */
  long usableBytes() {
    return database.freeAfterFlushBytes();
  }

  /** See {@link FileMerger#merge}. For the thread of the {@link SpaceReclaimer}. */
  boolean mergeFiles(Throttle pace) throws InterruptedException {
    uses.beginOrThrow(NAME);
    try {
      return merger.merge(pace);
    } finally {
      uses.done();
    }
  }

  /** See {@link HeadHasher#step}. For the thread of the {@link SpaceReclaimer}. */
  boolean hashHeads() {
    uses.beginOrThrow(NAME);
    try {
      return heads.step();
    } finally {
      uses.done();
    }
  }

  /**
   * See {@link RowPruner#limit} and {@link VersionIndex#prune}. For the thread of the {@link
   * SpaceReclaimer}.
   */
  void limitReclaimed(long allowanceBytes, Throttle pace) throws InterruptedException {
    uses.beginOrThrow(NAME);
    try {
      pruner.limit(allowanceBytes, pace);
      StateVersion state = memTables.current();
      versions.prune(state.base().reclaimed().revision(), state.meta().revision(), pace);
    } finally {
      uses.done();
    }
  }

  @Override
  public long historyBytesAfter(long revision) {
    uses.beginOrThrow(NAME);
    try {
      return database.historyBytes(Position.behind(revision), Position.endOf(Long.MAX_VALUE));
    } finally {
      uses.done();
    }
  }

  /** The number of RocksDB's data files. Any thread. */
  public int files() {
    uses.beginOrThrow(NAME);
    try {
      return database.files().size();
    } finally {
      uses.done();
    }
  }

  /**
   * Whether a reader uses a state older than the one that {@link #giveBack} returned a number for.
   */
  boolean isReadBefore(long number) {
    uses.beginOrThrow(NAME);
    try {
      return database.isReadBefore(number);
    } finally {
      uses.done();
    }
  }

  @Override
  public long sizeBytes() {
    uses.beginOrThrow(NAME);
    try {
      return database.sizeBytes() + memTables.current().unwrittenBytes();
    } finally {
      uses.done();
    }
  }

  /** Checks the files on the disk. Close the store only after the check. */
  public DiskCheck atRest() {
    return pace -> {
      uses.beginOrThrow(NAME);
      try {
        return StoreVerifier.damage(database, pace);
      } finally {
        uses.done();
      }
    };
  }

  /** Approximate heap that the memtables take. Any thread. */
  public long unwrittenBytes() {
    return memTables.current().unwrittenBytes();
  }

  /** From now on {@code nanos} receives the duration of each write of memtables to RocksDB. */
  public void timeWriteBacks(LongConsumer nanos) {
    memTables.writeBackTimes = nanos;
  }

  /** The memory of the row cache outside the heap. Any thread. */
  public long rowCacheBytes() {
    return latest.offHeapRows().allocatedBytes();
  }

  /** The heap of the cached sessions and rights of recent writers. Any thread. */
  public long callerCacheBytes() {
    return latest.callerBytes();
  }

  /** The heap of the {@link SegmentCache}. Any thread. */
  public long segmentBytes() {
    return memTables.current().base().segments().heapBytes();
  }

  /** The rows that were read from RocksDB since the start, deleted ones included. Any thread. */
  public long rowsRead() {
    return database.rowsRead();
  }

  /** How many entries had to wait for RocksDB since the start. Any thread. */
  public long waits() {
    return memTables.waits();
  }

  @Override
  public void close() {
    uses.end();
    synchronized (closing) {
      awaitUnused();
      if (!released) {
        released = true;
        memTables.release();
        database.close();
      }
    }
  }

  /**
   * Waits until the store is unused. An interrupt does not end the wait, because RocksDB crashes
   * the process if it is closed during a read.
   */
  private void awaitUnused() {
    boolean interrupted = false;
    while (true) {
      try {
        unused.await();
        break;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** The approximate size at which a memtable is written back. */
  long memTableBytes() {
    return memTableBytes;
  }

  /** Reports commits and flushes to {@code trigger} from now on. */
  void countFor(FlushTrigger trigger) {
    flushTrigger = Optional.of(trigger);
  }

  /** Stops reporting commits and flushes. */
  void stopCounting() {
    flushTrigger = Optional.empty();
  }

  /**
   * Sets a listener that the writing thread calls when the compaction revision advances. It must be
   * fast and never throw.
   */
  void onFloor(Runnable listener) {
    floorListener = listener;
  }

  private void requireOpen() {
    if (uses.ended()) {
      throw new IllegalStateException(NAME + " is closed");
    }
  }
}
