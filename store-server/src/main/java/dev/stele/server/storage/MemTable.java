// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.kind.LeaseChanges;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionChange;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * Changes of the state that are not in RocksDB yet. One thread writes until the memtable is sealed;
 * any thread reads.
 */
final class MemTable {
  /** An empty memtable that is never written to. */
  static final MemTable NONE = new MemTable(0, 0);

  /** Heap bytes of a change without key and body: fact, change, positions, cell, version, nodes. */
  private static final int CHANGE_OVERHEAD_BYTES = 320;

  /** Heap bytes of a session without its own objects, and of a lease state. */
  private static final int ROW_OVERHEAD_BYTES = 200;

  private final ChangeList changes = new ChangeList();
  private final VersionedRows<Key, Row> rows;

  /** An empty value means that the session was forgotten. */
  private final VersionedRows<SessionId, Optional<Session>> sessions;

  /**
   * Replies that are stored apart, by the keys of their rows. An empty value means that the reply
   * was deleted.
   */
  private final VersionedRows<Bytes, Optional<Bytes>> replies = new VersionedRows<>(0);

  /** {@link LeaseState#NONE} means that the state was deleted. */
  private final VersionedRows<String, LeaseState> leaseStates = new VersionedRows<>(0);

  /** By the keys of their rows: whether the fact is bound. */
  private final VersionedRows<Bytes, Boolean> bindings = new VersionedRows<>(0);

  private volatile long bytes;
  private boolean namesReplies;
  private LogPosition sealedAt = LogPosition.NONE;
  private StoreMeta sealedMeta = StoreMeta.EMPTY;
  private EntryProgress progress = EntryProgress.NONE;

  private MemTable(int rowsExpected, int sessionsExpected) {
    rows = new VersionedRows<>(rowsExpected);
    sessions = new VersionedRows<>(sessionsExpected);
  }

  /** An empty memtable with initial space for as much as this one holds. */
  MemTable next() {
    return new MemTable(rows.size(), sessions.size());
  }

  /**
   * Adds the changes of a log entry.
   *
   * @param stamp of the entry
   * @param onlyLatestIsRead whether no current or future reader uses a stamp earlier than that of
   *     the last entry
   * @return approximate heap bytes that were added
   */
  long overlay(EntryEffects effects, long stamp, boolean onlyLatestIsRead) {
    long taken = 0;
    for (int i = 0; i < effects.changes().size(); i++) {
      Change change = effects.changes().get(i);
      changes.append(change);
      boolean creates = change instanceof Change.Put put && put.creates();
      rows.put(change.key(), change.row(), creates, stamp, onlyLatestIsRead);
      taken += sizeBytes(change);
    }
    for (int i = 0; i < effects.sessions().size(); i++) {
      SessionChange session = effects.sessions().get(i);
      Optional<Session> before =
          sessions.put(session.id(), session.after(), stamp, onlyLatestIsRead);
      // A replaced row stays in memory as long as a reader may need it.
      boolean isGone = before != null && onlyLatestIsRead;
      taken += sizeBytes(session.after()) - (isGone ? sizeBytes(before) : 0);
      namesReplies |= session.after().isPresent() && session.after().get().hasRepliesApart();
      if (!session.apart().isEmpty()) {
        taken += overlayReplies(session, stamp, onlyLatestIsRead);
      }
    }
    if (!effects.leases().isEmpty()) {
      taken += overlay(effects.leases(), stamp, onlyLatestIsRead);
    }
    long before = bytes;
    bytes = before + taken;
    return taken;
  }

  private long overlayReplies(SessionChange session, long stamp, boolean onlyLatestIsRead) {
    long taken = 0;
    for (SessionChange.Apart apart : session.apart()) {
      Bytes row = SessionCodec.replyKey(session.id(), apart.sequence());
      replies.put(row, apart.reply(), stamp, onlyLatestIsRead);
      taken += ROW_OVERHEAD_BYTES + apart.reply().map(Bytes::length).orElse(0);
    }
    return taken;
  }

  private long overlay(LeaseChanges leases, long stamp, boolean onlyLatestIsRead) {
    for (LeaseChanges.StateChange leaseState : leases.leaseStates()) {
      leaseStates.put(leaseState.name(), leaseState.after(), stamp, onlyLatestIsRead);
    }
    for (LeaseChanges.Binding binding : leases.bindings()) {
      Bytes row = LeaseRows.binding(binding.name(), binding.key());
      bindings.put(row, binding.bound(), stamp, onlyLatestIsRead);
    }
    return (long) ROW_OVERHEAD_BYTES * (leases.leaseStates().size() + leases.bindings().size());
  }

  private static long sizeBytes(Change change) {
    return CHANGE_OVERHEAD_BYTES + change.key().bytes().length() + bodyBytes(change.row());
  }

  private static long bodyBytes(Row row) {
    return row instanceof Fact fact ? fact.body().length() : 0;
  }

  private static long sizeBytes(Optional<Session> session) {
    return ROW_OVERHEAD_BYTES + (session.isPresent() ? session.get().heapBytes() : 0);
  }

  /**
   * Makes the memtable read-only.
   *
   * @param applied the last entry in this memtable
   * @param meta the store's metadata after it
   */
  void seal(LogPosition applied, StoreMeta meta) {
    sealedAt = applied;
    sealedMeta = meta;
  }

  /** A sealed memtable with a part of the entry after {@code applied}. */
  static MemTable ofPart(LogPosition applied, EntryProgress progress, EntryEffects effects) {
    MemTable part = NONE.next();
    long unused = part.overlay(effects, applied.index(), true);
    part.seal(applied, effects.meta());
    part.progress = progress;
    return part;
  }

  /** How much of the entry after {@link #sealedAt} it includes. */
  EntryProgress progress() {
    return progress;
  }

  /** The last entry in it. Only after {@link #seal}. */
  LogPosition sealedAt() {
    return sealedAt;
  }

  /** The store's metadata after the last entry. Only after {@link #seal}. */
  StoreMeta sealedMeta() {
    return sealedMeta;
  }

  ChangeList changes() {
    return changes;
  }

  VersionedRows<Key, Row> rows() {
    return rows;
  }

  VersionedRows<SessionId, Optional<Session>> sessions() {
    return sessions;
  }

  /** Whether a session in it may have replies that are stored apart. Only after {@link #seal}. */
  boolean namesReplies() {
    return namesReplies;
  }

  VersionedRows<Bytes, Optional<Bytes>> replies() {
    return replies;
  }

  VersionedRows<String, LeaseState> leaseStates() {
    return leaseStates;
  }

  VersionedRows<Bytes, Boolean> bindings() {
    return bindings;
  }

  /** Approximate heap bytes. */
  long bytes() {
    return bytes;
  }

  /**
   * Rows of one type in memory, with their older versions. One thread writes. Any thread reads as
   * of a stamp, which it must have received after the rows of that stamp were written.
   *
   * <p>Each key has a list of versions, newest first, each with the stamp of the entry that wrote
   * it. A reader skips the versions that are younger than its own stamp (as in Reed, "Naming and
   * Synchronization in a Decentralized Computer System", 1978). So neither side ever waits or
   * copies. When a key is written again, versions that no reader can ask for any more are removed.
   *
   * <p>Writers need no order, and few readers do. So the writer only records which keys are new,
   * and the first reader that needs an order sorts them in. A put therefore costs a lookup in a
   * hash table, not in a tree.
   */
  static final class VersionedRows<K extends Comparable<? super K>, V> {
    private final ConcurrentHashMap<K, Cell<K, V>> cells;
    private final ConcurrentLinkedQueue<Cell<K, V>> unordered = new ConcurrentLinkedQueue<>();
    private final ConcurrentSkipListMap<K, Cell<K, V>> ordered = new ConcurrentSkipListMap<>();

    /**
     * @param expected number of keys to reserve space for
     */
    VersionedRows(int expected) {
      cells = new ConcurrentHashMap<>(expected);
    }

    /**
     * Stores {@code value} as the version of {@code key} from {@code stamp} on.
     *
     * @param stamp not lower than that of any earlier put
     * @param onlyLatestIsRead whether no current or future reader uses a stamp earlier than that of
     *     the last entry
     * @return the replaced value; null if there was none here
     */
    @Nullable V put(K key, V value, long stamp, boolean onlyLatestIsRead) {
      return put(key, value, false, stamp, onlyLatestIsRead);
    }

    /**
     * @param creates whether the key had no value before, here or below
     */
    @Nullable V put(K key, V value, boolean creates, long stamp, boolean onlyLatestIsRead) {
      Cell<K, V> cell = cells.get(key);
      if (cell == null) {
        cell = new Cell<>(key, creates, new Version<>(value, stamp, null));
        cells.put(key, cell);
        unordered.add(cell);
        return null;
      }
      Version<V> head = cell.head;
      // Nobody reads between two puts of the same entry.
      Version<V> below = head.stamp == stamp ? head.below : head;
      if (onlyLatestIsRead && below != null) {
        below.below = null;
      }
      cell.head = new Version<>(value, stamp, below);
      return head.value;
    }

    /** Whether the first put of {@code key}, which is here, created it. */
    boolean isNew(K key) {
      return cells.get(key).isNew;
    }

    /** The value of {@code key} as of {@code stamp}. Null if it is not here. */
    @Nullable V at(K key, long stamp) {
      Cell<K, V> cell = cells.get(key);
      return cell == null ? null : cell.at(stamp);
    }

    /**
     * All cells in the order of their keys, for reading. Some may have no value as of a given
     * stamp.
     */
    NavigableMap<K, Cell<K, V>> ordered() {
      if (!unordered.isEmpty()) {
        order();
      }
      return ordered;
    }

    private synchronized void order() {
      for (Cell<K, V> cell = unordered.peek(); cell != null; cell = unordered.peek()) {
        ordered.put(cell.key, cell);
        // Remove the key only now: a thread that finds no unsorted key may rely on all being
        // sorted.
        unordered.remove();
      }
    }

    /** All cells in the order of their keys. Only after the last write. */
    List<Cell<K, V>> sorted() {
      List<Cell<K, V>> sorted = new ArrayList<>(cells.values());
      sorted.sort(Comparator.comparing(Cell::key));
      return sorted;
    }

    /** The number of keys. */
    int size() {
      return cells.size();
    }

    boolean isEmpty() {
      return cells.isEmpty();
    }

    /** A key with its versions. */
    static final class Cell<K, V> {
      private final K key;
      private final boolean isNew;
      private volatile Version<V> head;

      private Cell(K key, boolean isNew, Version<V> head) {
        this.isNew = isNew;
        this.key = key;
        this.head = head;
      }

      K key() {
        return key;
      }

      V newest() {
        return head.value;
      }

      /** The value as of {@code stamp}. Null if it is not here. */
      @Nullable V at(long stamp) {
        Version<V> version = head;
        while (version != null && version.stamp > stamp) {
          version = version.below;
        }
        return version == null ? null : version.value;
      }
    }

    /** A value with the versions that it replaced. */
    private static final class Version<V> {
      private final V value;
      private final long stamp;
      private @Nullable Version<V> below;

      Version(V value, long stamp, @Nullable Version<V> below) {
        this.value = value;
        this.stamp = stamp;
        this.below = below;
      }
    }
  }

  /**
   * Changes in memory, in the order of their positions. One thread appends. Any thread may read the
   * first {@code count} changes if it received {@code count} after they were appended.
   */
  static final class ChangeList extends AbstractList<Change> {
    private static final int CHUNK = 1 << 10;

    private volatile Change[][] chunks = new Change[8][];

    /** Only for the appending thread, until the last change is appended. */
    private int size;

    void append(Change change) {
      int chunk = size / CHUNK;
      if (size % CHUNK == 0) {
        if (chunk == chunks.length) {
          chunks = Arrays.copyOf(chunks, 2 * chunk);
        }
        chunks[chunk] = new Change[CHUNK];
      }
      chunks[chunk][size % CHUNK] = change;
      size++;
    }

    /** The number of changes. For the appending thread, or after the last change was appended. */
    @Override
    public int size() {
      return size;
    }

    @Override
    public Change get(int index) {
      return chunks[index / CHUNK][index % CHUNK];
    }

    /**
     * The index, among the first {@code count} changes, of the first one at or after {@code from}.
     * {@code count} if there is none.
     */
    int seek(Position from, int count) {
      int low = 0;
      int high = count;
      while (low < high) {
        int middle = (low + high) >>> 1;
        if (get(middle).at().compareTo(from) < 0) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }
  }
}
