// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.History;
import dev.stele.server.core.view.View;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.scan.RocksView;
import dev.stele.server.storage.scan.SegmentCache;
import dev.stele.server.storage.scan.SegmentScan;
import java.util.Iterator;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the state after one log entry: memtables on top of RocksDB. Any thread, as long as the base
 * snapshot is in use.
 *
 * <p>If several of them have a row, the youngest counts. A change of history is in exactly one of
 * them, and its position tells in which.
 */
final class MergedView {
  private static final int NEAR_CHANGES = 256;

  private final RocksView base;
  private final SegmentCache segments;
  private final MemTable sealed;
  private final MemTable active;
  private final int activeChanges;
  private final long stamp;
  private final boolean hasHashes;

  /**
   * @param base the snapshot of RocksDB
   * @param segments of that snapshot
   * @param sealed no longer written to
   * @param active entries after {@code stamp} may still be written to it
   * @param activeChanges how many of its changes count
   * @param stamp of the last entry that counts
   * @param hasHashes whether the index of heads has hashes, except in old rows
   */
  MergedView(
      RocksView base,
      SegmentCache segments,
      MemTable sealed,
      MemTable active,
      int activeChanges,
      long stamp,
      boolean hasHashes) {
    this.hasHashes = hasHashes;
    this.base = base;
    this.segments = segments;
    this.sealed = sealed;
    this.active = active;
    this.activeChanges = activeChanges;
    this.stamp = stamp;
  }

  Optional<Row> row(Key key) {
    Row row = unwritten(key);
    return row == null ? base.row(key) : Optional.of(row);
  }

  /** Like {@link #row}, but takes a head instead of a fact from the index if it can. */
  Optional<Row> rowOrHead(Key key) {
    return hasHashes && base.hasHead(key) && unwritten(key) == null
        ? base.hashedHeads().get(key).map(RocksView.Indexed::row)
        : row(key);
  }

  private @Nullable Row unwritten(Key key) {
    Row row = active.rows().at(key, stamp);
    return row == null ? sealed.rows().at(key, stamp) : row;
  }

  Optional<Session> session(SessionId id) {
    Optional<Session> session = active.sessions().at(id, stamp);
    if (session == null) {
      session = sealed.sessions().at(id, stamp);
    }
    return session == null ? base.session(id) : session;
  }

  Bytes reply(SessionId id, long sequence) {
    Bytes row = SessionCodec.replyKey(id, sequence);
    Optional<Bytes> reply = active.replies().at(row, stamp);
    if (reply == null) {
      reply = sealed.replies().at(row, stamp);
    }
    return reply == null ? base.reply(id, sequence) : reply.orElseThrow();
  }

  LeaseState leaseState(String name) {
    LeaseState leaseState = active.leaseStates().at(name, stamp);
    if (leaseState == null) {
      leaseState = sealed.leaseStates().at(name, stamp);
    }
    return leaseState == null ? base.leaseState(name) : leaseState;
  }

  /** See {@link View#scan(KeyRange, long, View.RowVisitor)}. */
  void scan(KeyRange range, long revision, View.RowVisitor visitor) {
    if (range.isEmpty()) {
      return;
    }
    MergeIterator<Key, Row> merge = merge(range, (key, row) -> visitor.visit(row));
    if (hasHashes && visitor.acceptsHeads() && base.hasHeads(range)) {
      long unused =
          new SegmentScan<>(
                  base.hashedHeads(),
                  segments,
                  revision,
                  false,
                  it -> merge.below(it.row().key(), it.row()))
              .run(range);
    } else {
      long unused =
          new SegmentScan<>(
                  base.facts(), segments, revision, false, row -> merge.below(row.key(), row))
              .run(range);
    }
    merge.finish();
  }

  void scanHeads(KeyRange range, long revision, Predicate<EtcdHead> visitor) {
    if (range.isEmpty()) {
      return;
    }
    MergeIterator<Key, Row> merge = merge(range, (key, row) -> visitor.test(EtcdHead.of(row)));
    Predicate<EtcdHead> below =
        head -> {
          if (merge.reaches(head.key())) {
            merge.wantsMore = visitor.test(head);
          }
          return merge.wantsMore;
        };
    long unused = new SegmentScan<>(base.heads(), segments, revision, false, below).run(range);
    merge.finish();
  }

  /** See {@link View#countHeads}. */
  long countHeads(KeyRange range, long revision, Consumer<EtcdHead> visitor) {
    if (range.isEmpty()) {
      return 0;
    }
    // The facts of RocksDB that a memtable replaces, and that a segment has counted nevertheless.
    long[] replaced = {0};
    MergeIterator<Key, Row> merge =
        merge(
            range,
            (key, row) -> {
              replaced[0] += replacesFact(key) ? 1 : 0;
              visitor.accept(EtcdHead.of(row));
              return true;
            });
    Predicate<EtcdHead> below =
        head -> {
          if (merge.reaches(head.key())) {
            visitor.accept(head);
          } else if (!head.isTombstone()) {
            replaced[0]--;
          }
          return true;
        };
    long counted = new SegmentScan<>(base.heads(), segments, revision, true, below).run(range);
    merge.finish();
    return counted - replaced[0];
  }

  /** Whether RocksDB has a fact for a key that is in a memtable. */
  private boolean replacesFact(Key key) {
    return !(sealed.rows().at(key, stamp) == null ? active : sealed).rows().isNew(key);
  }

  private MergeIterator<Key, Row> merge(KeyRange range, MergeIterator.Sink<Key, Row> sink) {
    return new MergeIterator<>(
        within(active.rows().ordered(), range),
        within(sealed.rows().ordered(), range),
        stamp,
        sink);
  }

  /** The rows of a range. Keys compare by their bytes, so the bounds need not be valid keys. */
  private static <V> NavigableMap<Key, V> within(NavigableMap<Key, V> all, KeyRange range) {
    NavigableMap<Key, V> tail =
        range.from().length() == 0 ? all : all.tailMap(Key.trusted(range.from()), true);
    return range.to().isPresent() ? tail.headMap(Key.trusted(range.to().get()), false) : tail;
  }

  void scanBound(String name, Consumer<Key> visitor) {
    if (active.bindings().isEmpty() && sealed.bindings().isEmpty()) {
      base.scanBound(name, visitor);
      return;
    }
    Bytes prefix = LeaseRows.bindings(name);
    Bytes end = prefix.prefixEnd().orElseThrow();
    MergeIterator<Bytes, Boolean> merge =
        new MergeIterator<>(
            active.bindings().ordered().subMap(prefix, true, end, false),
            sealed.bindings().ordered().subMap(prefix, true, end, false),
            stamp,
            (row, bound) -> {
              if (bound) {
                visitor.accept(LeaseRows.boundKey(row.unsafeArray(), prefix));
              }
              return true;
            });
    base.scanBound(name, key -> merge.below(LeaseRows.binding(name, key), true));
    merge.finish();
  }

  void scanSessions(Optional<SessionId> after, Predicate<Session> visitor) {
    MergeIterator<SessionId, Optional<Session>> merge =
        new MergeIterator<>(
            behind(active.sessions().ordered(), after),
            behind(sealed.sessions().ordered(), after),
            stamp,
            (id, session) -> session.isEmpty() || visitor.test(session.get()));
    base.scanSessions(after, session -> merge.below(session.id(), Optional.of(session)));
    merge.finish();
  }

  private static <V> NavigableMap<SessionId, V> behind(
      NavigableMap<SessionId, V> all, Optional<SessionId> after) {
    return after.isPresent() ? all.tailMap(after.get(), false) : all;
  }

  Optional<Change> change(Position position) {
    return isInMemory(position) ? inMemory(position) : base.change(position);
  }

  /** See {@link History#changeNear}. */
  Optional<Change> changeNear(Key key, Position from) {
    Optional<Change> sampled = isInMemory(from) ? Optional.empty() : base.sampledChange(key, from);
    return sampled
        .or(() -> firstNear(sealed.changes(), sealed.changes().size(), key, from))
        .or(() -> firstNear(active.changes(), activeChanges, key, from));
  }

  /** A key with many changes in a memtable has one among any few hundred. */
  private static Optional<Change> firstNear(ChangeList changes, int count, Key key, Position from) {
    int first = changes.seek(from, count);
    for (int at = first; at < Math.min(count, first + NEAR_CHANGES); at++) {
      if (changes.get(at).key().equals(key)) {
        return Optional.of(changes.get(at));
      }
    }
    return Optional.empty();
  }

  boolean isInMemory(Position position) {
    return begins(sealed, sealed.changes().size(), position)
        || begins(active, activeChanges, position);
  }

  private Optional<Change> inMemory(Position position) {
    return begins(active, activeChanges, position)
        ? find(active.changes(), activeChanges, position)
        : find(sealed.changes(), sealed.changes().size(), position);
  }

  /**
   * The row that {@code change} replaced. If the change before is too far back, history may have
   * lost it. Then the replaced row is stored with {@code change}, or retained beside the key's row,
   * once the change is in RocksDB. Until then it is the row that RocksDB has for the key.
   */
  Optional<Row> before(Change change) {
    Position previous = change.previous();
    if (previous.equals(Position.NONE)) {
      return Optional.empty();
    }
    Optional<Row> before;
    if (isInMemory(previous) || !HistoryDistance.isFar(change.at(), previous)) {
      before = change(previous).map(Change::row);
    } else if (isInMemory(change.at())) {
      before = base.row(change.key()).filter(row -> row.modified().equals(previous));
    } else {
      before = base.keptBefore(change.at()).or(() -> base.retainedBefore(change));
    }
    if (before.isEmpty()) {
      throw new IllegalStateException("history has a gap at revision " + previous);
    }
    return before;
  }

  /** Whether {@code position} is at or after the first change in {@code memTable}. */
  private static boolean begins(MemTable memTable, int count, Position position) {
    return count > 0 && memTable.changes().get(0).at().compareTo(position) <= 0;
  }

  private static Optional<Change> find(ChangeList changes, int count, Position position) {
    int at = changes.seek(position, count);
    return at < count && changes.get(at).at().equals(position)
        ? Optional.of(changes.get(at))
        : Optional.empty();
  }

  void scanChanges(Position from, History.ChangeVisitor visitor) {
    int sealedChanges = sealed.changes().size();
    boolean inMemory = begins(sealed, sealedChanges, from) || begins(active, activeChanges, from);
    boolean wantsMore = inMemory || base.scanChanges(from, visitor);
    if (wantsMore && show(sealed.changes(), sealedChanges, from, visitor)) {
      boolean unused = show(active.changes(), activeChanges, from, visitor);
    }
  }

  private static boolean show(
      ChangeList changes, int count, Position from, History.ChangeVisitor visitor) {
    for (int at = changes.seek(from, count); at < count; at++) {
      if (!visitor.offer(changes.get(at))) {
        return false;
      }
    }
    return true;
  }

  /**
   * Merges the rows of two memtables with those below them, in the order of their keys. If several
   * have a key, the youngest row counts. One thread uses it.
   */
  static final class MergeIterator<K extends Comparable<? super K>, V> {
    private final Source<K, V> younger;
    private final Source<K, V> older;
    private final Sink<K, V> sink;
    private boolean wantsMore = true;

    /**
     * @param younger the relevant rows of the active memtable
     * @param older the relevant rows of the sealed memtable
     * @param stamp as of which both are read
     * @param sink receives each key once
     */
    MergeIterator(
        NavigableMap<K, VersionedRows.Cell<K, V>> younger,
        NavigableMap<K, VersionedRows.Cell<K, V>> older,
        long stamp,
        Sink<K, V> sink) {
      this.younger = new Source<>(younger, stamp);
      this.older = new Source<>(older, stamp);
      this.sink = sink;
    }

    /** Adds the next row of the base. Returns whether the scan should continue. */
    boolean below(K key, V value) {
      if (reaches(key)) {
        wantsMore = sink.visit(key, value);
      }
      return wantsMore;
    }

    /**
     * Emits the memtables' rows through {@code key}. Returns whether the base's row for that key
     * should be emitted next.
     */
    private boolean reaches(K key) {
      Source<K, V> next = next();
      while (wantsMore && next != null && next.requireKey().compareTo(key) < 0) {
        show(next);
        next = next();
      }
      if (wantsMore && next != null && next.requireKey().compareTo(key) == 0) {
        show(next);
        return false;
      }
      return wantsMore;
    }

    /** Ends the merge after the last row of the base. */
    void finish() {
      for (Source<K, V> next = next(); wantsMore && next != null; next = next()) {
        show(next);
      }
    }

    /** The source that has the next key. */
    private @Nullable Source<K, V> next() {
      if (younger.key == null) {
        return older.key == null ? null : older;
      }
      if (older.key == null) {
        return younger;
      }
      return younger.key.compareTo(older.key) <= 0 ? younger : older;
    }

    private void show(Source<K, V> next) {
      K key = next.requireKey();
      V value = next.requireValue();
      next.advance();
      if (next == younger && older.key != null && older.key.compareTo(key) == 0) {
        older.advance();
      }
      wantsMore = sink.visit(key, value);
    }

    /** Receives rows in the order of their keys. */
    @FunctionalInterface
    interface Sink<K, V> {
      /** Returns whether the scan should continue. */
      boolean visit(K key, V value);
    }

    /** The rows of one memtable as of a stamp. */
    private static final class Source<K, V> {
      private final Iterator<VersionedRows.Cell<K, V>> cells;
      private final long stamp;
      private @Nullable K key;
      private @Nullable V value;

      Source(NavigableMap<K, VersionedRows.Cell<K, V>> layer, long stamp) {
        this.cells = layer.values().iterator();
        this.stamp = stamp;
        advance();
      }

      void advance() {
        key = null;
        value = null;
        while (value == null && cells.hasNext()) {
          VersionedRows.Cell<K, V> cell = cells.next();
          value = cell.at(stamp);
          key = value == null ? null : cell.key();
        }
      }

      K requireKey() {
        return Objects.requireNonNull(key);
      }

      V requireValue() {
        return Objects.requireNonNull(value);
      }
    }
  }
}
