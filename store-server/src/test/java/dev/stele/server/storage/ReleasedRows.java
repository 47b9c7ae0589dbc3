// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.MetaCodec.MetaRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.WriteBatches;
import dev.stele.server.storage.scan.RocksView;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksIterator;

/** Stores sessions as the first release did: each row contains all replies. */
final class ReleasedRows {
  private ReleasedRows() {}

  /** Converts the store in {@code directory}, which nobody has open, to that format. */
  static void restore(Path directory, StorageSettings settings) {
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("db-1"), settings);
        ReadOptions options = new ReadOptions()) {
      RocksView view = new RocksView(database, options);
      view.scanSessions(Optional.empty(), session -> restore(session, view, database));
      MetaCodec.Standing standing = MetaRows.standing(database);
      BinaryWriter meta = new BinaryWriter(64);
      MetaCodec.write(standing.applied(), standing.meta(), meta);
      // Format 4 lacks the last five fields, which are all zero here.
      byte[] row = Arrays.copyOf(meta.toBytes(), meta.length() - 5);
      row[0] = MetaCodec.FORMAT_MIN;
      meta.clear();
      meta.putBytes(row);
      WriteBatches batch = new WriteBatches();
      batch.begin();
      batch.put(database.id(ColumnFamily.META), MetaCodec.key(), meta);
      database.write(batch.end());
      database.flush();
    }
  }

  private static boolean restore(Session session, RocksView view, RocksDatabase database) {
    int family = database.id(ColumnFamily.SESSIONS);
    BinaryWriter key = new BinaryWriter(16);
    SessionCodec.writeKey(session.id(), key);
    BinaryWriter value = new BinaryWriter(1 << 10);
    value.putByte(1);
    value.putVarint(session.acknowledgedBelow());
    value.putVarint(session.lastUsedMillis());
    value.putVarint(session.replies().size());
    WriteBatches batch = new WriteBatches();
    batch.begin();
    long before = 0;
    for (StoredReply reply : session.replies()) {
      Bytes bytes = reply.reply().orElseGet(() -> view.reply(session.id(), reply.sequence()));
      value.putVarint(reply.sequence() - before);
      value.putLong(reply.fingerprint());
      value.putSized(bytes.unsafeArray());
      before = reply.sequence();
      batch.delete(family, SessionCodec.replyKey(session.id(), before).unsafeArray());
    }
    batch.put(family, key, value);
    database.write(batch.end());
    return true;
  }

  /** The keys of the replies that are stored apart. */
  static Set<Bytes> apart(Path directory, StorageSettings settings) {
    Set<Bytes> keys = new HashSet<>();
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("db-1"), settings);
        ReadOptions options = new ReadOptions();
        RocksIterator iterator = database.iterator(ColumnFamily.SESSIONS, options)) {
      for (iterator.seekToFirst(); iterator.isValid(); iterator.next()) {
        if (iterator.key().length > SessionId.BYTES) {
          keys.add(Bytes.wrap(iterator.key()));
        }
      }
    }
    return keys;
  }

  /** The format of the store in {@code directory}. */
  static int format(Path directory, StorageSettings settings) throws MalformedException {
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("db-1"), settings)) {
      return MetaRows.standing(database).format();
    }
  }
}
