// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.kind.LeaseChanges;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionChange;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.codec.RowCodec;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.codec.RowCodec.TombstoneCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.WriteBatches;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteBatch;

/**
 * Compares our write batches with RocksDB's own, so that a changed format in a new release of
 * RocksDB fails here.
 */
final class MemTableBatchTest {
  private static final LogPosition ENTRY = new LogPosition(1, 5);

  private static final OptionalLong MILLIS = OptionalLong.of(90_000);

  private static final SessionId LONG = new SessionId(-1, 3);
  private static final Bytes LONG_REPLY = Bytes.wrap(new byte[20_000]);

  @TempDir private Path directory;

  @Test
  void batchBytesMatchRocksDbWriteBatch() throws RocksDBException {
    List<Change> changes = changes(300);
    List<SessionChange> changed = sessionChanges();
    try (Options options = new Options().setCreateIfMissing(true);
        RocksDB rocks = RocksDB.open(options, directory.toString());
        ColumnFamilyHandle facts =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'f'}));
        ColumnFamilyHandle history =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'h'}));
        ColumnFamilyHandle tombstones =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'t'}));
        ColumnFamilyHandle sessions =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'s'}));
        ColumnFamilyHandle leases =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'l'}));
        ColumnFamilyHandle bindings =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'b'}));
        ColumnFamilyHandle meta =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'m'}));
        WriteBatch expected = new WriteBatch()) {
      for (Change change : changes.stream().sorted(Comparator.comparing(Change::key)).toList()) {
        byte[] key = change.key().bytes().unsafeArray();
        expected.put(facts, key, bytes(out -> RowCodec.write(change.row(), out)));
      }
      for (Change change : changes) {
        byte[] at = bytes(out -> ChangeCodec.writeKey(change.at(), out));
        if (change instanceof Change.Deleted deleted) {
          expected.put(tombstones, at, bytes(out -> TombstoneCodec.write(deleted.row(), out)));
        }
      }
      for (SessionChange change : changed) {
        byte[] key = bytes(out -> SessionCodec.writeKey(change.id(), out));
        if (change.after().isPresent()) {
          expected.put(sessions, key, bytes(out -> SessionCodec.write(change.after().get(), out)));
        } else {
          expected.delete(sessions, key);
        }
      }
      expected.delete(sessions, SessionCodec.replyKey(LONG, 8).unsafeArray());
      expected.put(
          leases, utf8("a"), bytes(out -> LeaseRows.write(new LeaseState(7, MILLIS), out)));
      expected.delete(leases, utf8("b"));
      expected.put(bindings, utf8("a\0desired/x"), new byte[0]);
      expected.delete(bindings, utf8("a\0desired/y"));
      expected.put(
          meta, MetaCodec.key(), bytes(out -> MetaCodec.write(ENTRY, StoreMeta.EMPTY, out)));

      Map<ColumnFamily, Integer> ids =
          Map.of(
              ColumnFamily.FACTS, facts.getID(),
              ColumnFamily.HISTORY, history.getID(),
              ColumnFamily.TOMBSTONES, tombstones.getID(),
              ColumnFamily.SESSIONS, sessions.getID(),
              ColumnFamily.LEASES, leases.getID(),
              ColumnFamily.BINDINGS, bindings.getID(),
              ColumnFamily.META, meta.getID());
      MemTableBatch batch = new MemTableBatch(ids::get);
      for (int again = 0; again < 2; again++) {
        EntryEffects effects = new EntryEffects(StoreMeta.EMPTY, changes, changed, leaseChanges());
        assertThat(encode(batch, memTable(effects))).isEqualTo(expected.data());
      }
    }
  }

  @Test
  void rewrittenRowAppearsOnceWithLatestValue() {
    MemTableBatch batch = new MemTableBatch(ColumnFamily::ordinal);
    MemTable twice = MemTable.NONE.next();
    long unused =
        twice.overlay(
            new EntryEffects(StoreMeta.EMPTY, List.of(), sessions(1), leaseState(1)), 4, false);
    unused =
        twice.overlay(
            new EntryEffects(StoreMeta.EMPTY, List.of(), sessions(2), leaseState(2)), 5, false);
    twice.seal(ENTRY, StoreMeta.EMPTY);

    assertThat(encode(batch, twice))
        .isEqualTo(
            encode(
                batch,
                memTable(
                    new EntryEffects(StoreMeta.EMPTY, List.of(), sessions(2), leaseState(2)))));
  }

  private static List<SessionChange> sessions(long mark) {
    SessionId id = new SessionId(1, 1);
    return List.of(new SessionChange(id, Optional.of(new Session(id, mark, 5, List.of()))));
  }

  private static LeaseChanges leaseState(long bound) {
    return new LeaseChanges(
        List.of(new LeaseChanges.StateChange("a", new LeaseState(bound, MILLIS))), List.of());
  }

  private static MemTable memTable(EntryEffects effects) {
    MemTable memTable = MemTable.NONE.next();
    assertThat(memTable.overlay(effects, ENTRY.index(), true)).isEqualTo(memTable.bytes());
    memTable.seal(ENTRY, effects.meta());
    return memTable;
  }

  @Test
  void aWideDeleteLeavesNoWideBufferBehind() {
    MemTableBatch batch = new MemTableBatch(ColumnFamily::ordinal);
    int entryBytes = encode(batch, memTable(effects(1))).length;
    CountedOverflow overflow = new CountedOverflow();
    assertThat(batch.encode(memTable(effects(100_000)), new MemTableBatch.Slots() {}, overflow))
        .isNotEmpty();
    assertThat(overflow.calls).isPositive();
    assertThat(batch.capacityBytes()).isLessThanOrEqualTo(8 << 20);
    assertThat(encode(batch, memTable(effects(1)))).hasSize(entryBytes);
  }

  private static byte[] encode(MemTableBatch batch, MemTable memTable) {
    CountedOverflow overflow = new CountedOverflow();
    byte[] encoded = batch.encode(memTable, new MemTableBatch.Slots() {}, overflow);
    assertThat(overflow.calls).as("a small memtable is one batch").isZero();
    return encoded;
  }

  private static final class CountedOverflow implements WriteBatches.Overflow {
    int calls;

    @Override
    public void add(byte[] encoded) {
      calls++;
    }

    @Override
    public void put(int family, byte[] key, BinaryWriter value) {
      calls++;
    }
  }

  private static EntryEffects effects(int changes) {
    return new EntryEffects(StoreMeta.EMPTY, changes(changes), List.of(), LeaseChanges.NONE);
  }

  private static List<SessionChange> sessionChanges() {
    StoredReply one = StoredReply.of(3, -4, Bytes.utf8("one"));
    StoredReply two = StoredReply.of(300, 5, Bytes.utf8("two"));
    Session session = new Session(new SessionId(-1, 2), 3, 1_000, List.of(one, two));
    Session long9 = new Session(LONG, 9, 1_000, List.of(StoredReply.of(9, 5, LONG_REPLY)));
    return List.of(
        new SessionChange(new SessionId(7, -8), Optional.empty()),
        new SessionChange(session.id(), Optional.of(session)),
        new SessionChange(
            LONG,
            Optional.of(long9),
            List.of(
                new SessionChange.Apart(8, Optional.empty()),
                new SessionChange.Apart(9, Optional.of(LONG_REPLY)))));
  }

  private static LeaseChanges leaseChanges() {
    return new LeaseChanges(
        List.of(
            new LeaseChanges.StateChange("a", new LeaseState(7, MILLIS)),
            new LeaseChanges.StateChange("b", LeaseState.NONE)),
        List.of(
            new LeaseChanges.Binding("a", Key.of("desired/x"), true),
            new LeaseChanges.Binding("a", Key.of("desired/y"), false)));
  }

  private static byte[] utf8(String text) {
    return Bytes.utf8(text).unsafeArray();
  }

  private static List<Change> changes(int count) {
    List<Change> changes = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      Key key = Key.of("desired/" + i);
      Position at = new Position(i + 1L, 0);
      changes.add(
          i % 3 == 2
              ? new Change.Deleted(new Tombstone(key, at), new Position(i, 0))
              : new Change.Put(
                  new Fact(key, Bytes.utf8("b".repeat(i % 200)), 1, at, 1, Optional.empty()),
                  Position.NONE));
    }
    return changes;
  }

  private static byte[] bytes(Consumer<BinaryWriter> write) {
    BinaryWriter out = new BinaryWriter(16);
    write.accept(out);
    return out.toBytes();
  }
}
