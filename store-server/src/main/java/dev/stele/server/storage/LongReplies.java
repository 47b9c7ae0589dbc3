// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.MetaCodec.MetaRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.WriteBatches;
import dev.stele.server.storage.scan.RocksView;
import java.util.Optional;
import org.rocksdb.ReadOptions;

/**
 * Writes long replies, which have rows of their own: see {@link SessionCodec}. These are the long
 * replies of a memtable, and those that format 4 stored in the rows of their sessions. The latter
 * have to be written before the session's row is written again, because the new row only refers to
 * them.
 *
 * <p>A session can have a MiB of replies, and an entry can change hundreds of such sessions. So
 * replies are written before their memtable, a few at a time. If the process ends in between, they
 * do no harm: nobody reads them before the session's row refers to them, and then they are correct.
 * One thread at a time uses it.
 */
final class LongReplies {
  /** The approximate size of the batches in which rows are written. */
  private static final int BATCH_BYTES = 1 << 20;

  private final RocksDatabase database;
  private final WriteBatches batch = new WriteBatches();
  private final BinaryWriter value = new BinaryWriter(1024);
  private long batched;

  LongReplies(RocksDatabase database) {
    this.database = database;
  }

  /**
   * Writes the long replies that {@code memTable} contains or refers to.
   *
   * @param base what RocksDB contains below the memtable
   */
  void write(MemTable memTable, RocksView base) {
    if (!memTable.namesReplies()) {
      return;
    }
    for (VersionedRows.Cell<SessionId, Optional<Session>> cell : memTable.sessions().sorted()) {
      Optional<Session> session = cell.newest();
      if (session.isPresent() && session.get().hasRepliesApart()) {
        split(session.get(), base);
      }
    }
    for (VersionedRows.Cell<Bytes, Optional<Bytes>> cell : memTable.replies().sorted()) {
      cell.newest().ifPresent(reply -> put(cell.key(), reply));
    }
    if (batched > 0) {
      write();
    }
  }

  private void split(Session session, RocksView base) {
    for (StoredReply reply : base.repliesInRow(session.id())) {
      Optional<StoredReply> named = session.reply(reply.sequence());
      if (named.isPresent() && named.get().isApart()) {
        put(SessionCodec.replyKey(session.id(), reply.sequence()), reply.reply().orElseThrow());
      }
    }
  }

  private void put(Bytes row, Bytes reply) {
    if (batched == 0) {
      begin();
    }
    value.clear();
    SessionCodec.writeReply(reply, value);
    batch.put(database.id(ColumnFamily.SESSIONS), row.unsafeArray(), value);
    batched += value.length();
    if (batched >= BATCH_BYTES) {
      write();
    }
  }

  /** Starts a batch. Format 4 has no such replies, so the batch also writes the current format. */
  private void begin() {
    batch.begin();
    value.clear();
    try (ReadOptions options = new ReadOptions()) {
      MetaCodec.write(MetaRows.standing(database, options), value);
    }
    batch.put(database.id(ColumnFamily.META), MetaCodec.key(), value);
  }

  private void write() {
    database.write(batch.end());
    batched = 0;
  }
}
