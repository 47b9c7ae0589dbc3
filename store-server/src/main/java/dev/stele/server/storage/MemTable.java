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
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import java.util.Optional;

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
}
