// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.scan.OffHeapRows;
import dev.stele.server.storage.scan.RocksView;
import dev.stele.server.storage.scan.SegmentCache;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.rocksdb.ReadOptions;
import org.rocksdb.Snapshot;

/**
 * The state after one log entry, shared by all its readers: a snapshot of RocksDB, the memtables on
 * top of it, and the store's numbers.
 *
 * <p>It is published after the entry is in the active memtable, so readers never wait. Later
 * entries have higher stamps, so they don't appear in it. It is released once it was replaced and
 * its last reader is done.
 */
final class StateVersion {
  private final LogPosition applied;
  private final StoreMeta meta;
  private final BaseSnapshot base;
  private final MemTable sealed;
  private final MemTable active;
  private final int activeChanges;
  private final RefCount uses;

  /**
   * @param applied its index is the stamp up to which the active memtable counts
   * @param base in use by the caller, or not ended yet
   * @param sealed {@link MemTable#NONE} if no memtable is being written back
   * @param unreleased counts the states of this store that are not released yet
   */
  StateVersion(
      LogPosition applied,
      StoreMeta meta,
      BaseSnapshot base,
      MemTable sealed,
      MemTable active,
      AtomicInteger unreleased) {
    this.applied = applied;
    this.meta = meta;
    this.base = base;
    this.sealed = sealed;
    this.active = active;
    this.activeChanges = active.changes().size();
    base.uses().beginOrThrow("the base snapshot");
    unreleased.incrementAndGet();
    uses =
        new RefCount(() -> {
          unreleased.decrementAndGet();
          base.uses().done();
        });
  }

  LogPosition applied() {
    return applied;
  }

  StoreMeta meta() {
    return meta;
  }

  BaseSnapshot base() {
    return base;
  }

  MemTable sealed() {
    return sealed;
  }

  MemTable active() {
    return active;
  }

  /** Approximate heap that the memtables take. */
  long unwrittenBytes() {
    return sealed.bytes() + active.bytes();
  }

  /** Use it only between {@link RefCount#begin} and {@link RefCount#done}. */
  MergedView view() {
    return new MergedView(
        base.view(),
        base.segments(),
        sealed,
        active,
        activeChanges,
        applied.index(),
        meta.featureLevel() >= FeatureLevels.HASHED_HEADS);
  }

  RefCount uses() {
    return uses;
  }

  /**
   * A snapshot of RocksDB after a write-back or a reclaim, whether or not that is flushed. Several
   * states share it, and it is released after the last of them.
   */
  static final class BaseSnapshot {
    private final LogPosition applied;
    private final long floor;
    private final Position reclaimed;
    private final long number;
    private final RocksView view;
    private final SegmentCache segments;
    private final RefCount uses;

    /**
     * Takes the snapshot. Call it directly after the write, before any other write, so that it
     * contains no rows of later entries.
     *
     * @param applied the last entry whose rows are in RocksDB
     * @param floor the compaction revision after that entry
     * @param reclaimed how far history is reclaimed
     * @param segments valid for the rows that RocksDB has now
     * @param open notified of this snapshot and of its release
     * @param mayRetain whether RocksDB has {@link RetainedRows}
     */
    BaseSnapshot(
        RocksDatabase database,
        LogPosition applied,
        long floor,
        Position reclaimed,
        SegmentCache segments,
        OpenStates open,
        boolean mayRetain) {
      this.segments = segments;
      this.applied = applied;
      this.floor = floor;
      this.reclaimed = reclaimed;
      open.opened(reclaimed.revision());
      Snapshot snapshot = database.pin();
      number = snapshot.getSequenceNumber();
      ReadOptions options = new ReadOptions().setVerifyChecksums(true).setSnapshot(snapshot);
      view = new RocksView(database, options, mayRetain);
      uses =
          new RefCount(() -> {
            options.close();
            database.unpin(snapshot);
            open.closed(reclaimed.revision());
          });
    }

    LogPosition applied() {
      return applied;
    }

    long floor() {
      return floor;
    }

    Position reclaimed() {
      return reclaimed;
    }

    SegmentCache segments() {
      return segments;
    }

    /** RocksDB's sequence number of the snapshot. */
    long number() {
      return number;
    }

    /** Use it only between {@link RefCount#begin} and {@link RefCount#done}. */
    RocksView view() {
      return view;
    }

    RefCount uses() {
      return uses;
    }
  }

  /** Records how far history was reclaimed in each open snapshot. Any thread. */
  static final class OpenStates {
    /** The number of open snapshots for each revision through which history was reclaimed. */
    private final TreeMap<Long, Integer> counts = new TreeMap<>();

    synchronized void opened(long reclaimed) {
      int unused = counts.merge(reclaimed, 1, Integer::sum);
    }

    synchronized void closed(long reclaimed) {
      counts.compute(reclaimed, (key, count) -> count == 1 ? null : count - 1);
    }

    /** The lowest of these revisions. At least one snapshot is open. */
    synchronized long leastReclaimed() {
      return counts.firstKey();
    }
  }

  /**
   * Counts the users of a resource, so that it is only released when nobody uses it. After {@link
   * #end} no use can begin, and the last user to leave releases the resource. Any thread; never
   * blocks.
   */
  static final class RefCount {
    private static final long ENDED = Long.MIN_VALUE;

    /** The number of users. The sign bit is set after {@link #end}. */
    private final AtomicLong state = new AtomicLong();

    private final Runnable whenUnused;

    /**
     * @param whenUnused runs once, on the thread that leaves last or calls {@link #end}
     */
    RefCount(Runnable whenUnused) {
      this.whenUnused = whenUnused;
    }

    /** Begins a use, which {@link #done} must end. Returns false after {@link #end}. */
    boolean begin() {
      for (long seen = state.get(); seen >= 0; seen = state.get()) {
        if (state.compareAndSet(seen, seen + 1)) {
          return true;
        }
      }
      return false;
    }

    /** Begins a use of {@code what}, or throws. */
    void beginOrThrow(String what) {
      if (!begin()) {
        throw new IllegalStateException(what + " is closed");
      }
    }

    void done() {
      if (state.decrementAndGet() == ENDED) {
        whenUnused.run();
      }
    }

    /** Prevents new uses. Idempotent. */
    void end() {
      if (state.getAndUpdate(seen -> seen | ENDED) == 0) {
        whenUnused.run();
      }
    }

    boolean ended() {
      return state.get() < 0;
    }
  }

  /**
   * Caches the permissions of the newest state that was queried. Reads query them constantly, and
   * they rarely change. Thread-safe.
   */
  static final class PermissionsCache {
    private record Known(long revision, Permissions permissions) {}

    private volatile Known newest = new Known(0, Permissions.NONE);

    private record Resolved(Permissions permissions, Principal caller, Rights rights) {}

    private volatile @Nullable Resolved last;

    /** What {@code caller} may do. Consecutive reads often have the same caller. */
    @SuppressWarnings("ReferenceEquality") // Each state of the permissions is one object.
    Rights granted(Permissions permissions, Principal caller) {
      Resolved known = last;
      if (known == null || known.permissions() != permissions || !known.caller().equals(caller)) {
        known = new Resolved(permissions, caller, permissions.of(caller));
        last = known;
      }
      return known.rights();
    }

    /** The permissions in effect since {@code revision}; {@code read} loads them from the store. */
    Permissions at(long revision, Supplier<Permissions> read) {
      Known known = newest;
      if (known.revision() == revision) {
        return known.permissions();
      }
      Permissions found = read.get();
      if (revision > known.revision()) {
        newest = new Known(revision, found);
      }
      return found;
    }
  }

  /**
   * A reader's hold on a {@link StateVersion}. If it is closed while another thread is in a call,
   * that call still completes, and the hold is released afterwards.
   */
  static final class ReadSnapshot implements StateStore.Snapshot {
    private static final String NAME = "the snapshot";

    private final StateVersion pinned;
    private final MergedView view;
    private final RefCount calls;
    private final PermissionsCache known;
    private final OffHeapRows cache;

    /**
     * @param pinned in use by the caller
     * @param known what callers may do
     * @param whenReleased runs when this is closed and no call is in progress
     */
    ReadSnapshot(
        StateVersion pinned, PermissionsCache known, OffHeapRows cache, Runnable whenReleased) {
      this.cache = cache;
      this.pinned = pinned;
      this.view = pinned.view();
      this.known = known;
      this.calls = new RefCount(whenReleased);
    }

    @Override
    public LogPosition applied() {
      requireOpen();
      return pinned.applied();
    }

    @Override
    public StoreMeta meta() {
      requireOpen();
      return pinned.meta();
    }

    @Override
    public Permissions permissions() {
      return known.at(meta().authRevision(), StateStore.Snapshot.super::permissions);
    }

    @Override
    public Rights rights(Principal caller) {
      return known.granted(permissions(), caller).at(meta().featureLevel());
    }

    @Override
    public long reclaimed() {
      requireOpen();
      return pinned.base().reclaimed().revision();
    }

    @Override
    public Optional<Row> row(Key key) {
      calls.beginOrThrow(NAME);
      try {
        Row cached = cache.get(key, pinned.meta().revision());
        return cached != null ? Optional.of(cached) : view.row(key);
      } finally {
        calls.done();
      }
    }

    @Override
    public void scan(KeyRange range, RowVisitor visitor) {
      scan(range, 0, visitor);
    }

    @Override
    public void scan(KeyRange range, long revision, RowVisitor visitor) {
      calls.beginOrThrow(NAME);
      try {
        view.scan(range, revision, visitor);
      } finally {
        calls.done();
      }
    }

    @Override
    public void scanHeads(KeyRange range, long revision, Predicate<EtcdHead> visitor) {
      calls.beginOrThrow(NAME);
      try {
        view.scanHeads(range, revision, visitor);
      } finally {
        calls.done();
      }
    }

    @Override
    public long countHeads(KeyRange range, long revision, Consumer<EtcdHead> visitor) {
      calls.beginOrThrow(NAME);
      try {
        return view.countHeads(range, revision, visitor);
      } finally {
        calls.done();
      }
    }

    @Override
    public Optional<Change> changeNear(Key key, Position from) {
      calls.beginOrThrow(NAME);
      try {
        return view.changeNear(key, from);
      } finally {
        calls.done();
      }
    }

    @Override
    public Optional<Session> session(SessionId id) {
      calls.beginOrThrow(NAME);
      try {
        return view.session(id);
      } finally {
        calls.done();
      }
    }

    @Override
    public Bytes reply(SessionId id, long sequence) {
      calls.beginOrThrow(NAME);
      try {
        return view.reply(id, sequence);
      } finally {
        calls.done();
      }
    }

    @Override
    public LeaseState leaseState(String name) {
      calls.beginOrThrow(NAME);
      try {
        return view.leaseState(name);
      } finally {
        calls.done();
      }
    }

    @Override
    public void scanBound(String name, Consumer<Key> visitor) {
      calls.beginOrThrow(NAME);
      try {
        view.scanBound(name, visitor);
      } finally {
        calls.done();
      }
    }

    @Override
    public void scanSessions(Optional<SessionId> after, Predicate<Session> visitor) {
      calls.beginOrThrow(NAME);
      try {
        view.scanSessions(after, visitor);
      } finally {
        calls.done();
      }
    }

    @Override
    public Optional<Change> change(Position position) {
      calls.beginOrThrow(NAME);
      try {
        return view.change(position);
      } finally {
        calls.done();
      }
    }

    @Override
    public Optional<Row> before(Change change) {
      calls.beginOrThrow(NAME);
      try {
        return view.before(change);
      } finally {
        calls.done();
      }
    }

    @Override
    public void scanChanges(Position from, ChangeVisitor visitor) {
      calls.beginOrThrow(NAME);
      try {
        // Some older changes are still in files. Hide them, so that all readers see the same.
        Position kept = Position.behind(pinned.base().reclaimed().revision());
        view.scanChanges(from.compareTo(kept) < 0 ? kept : from, visitor);
      } finally {
        calls.done();
      }
    }

    @Override
    public void close() {
      calls.end();
    }

    private void requireOpen() {
      if (calls.ended()) {
        throw new IllegalStateException(NAME + " is closed");
      }
    }
  }
}
