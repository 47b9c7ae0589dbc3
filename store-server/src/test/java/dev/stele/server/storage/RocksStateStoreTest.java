// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.Writer.delete;
import static dev.stele.server.storage.Writer.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.codec.MetaCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;

final class RocksStateStoreTest extends StateStoreContract {
  private static final StorageSettings SETTINGS = StorageSettings.defaults();

  @TempDir private Path directory;

  @Override
  StateStore open() {
    return RocksStateStore.open(directory.resolve("state"), SETTINGS);
  }

  /** Closing does not flush, so it leaves the same as a killed process. */
  @Override
  StateStore crash(StateStore closing) {
    closing.close();
    return open();
  }

  @Test
  void aNewerFormatIsRefused() {
    store.close();
    writeMeta(new byte[] {13, 1, 1, 1, 1});

    assertThatThrownBy(this::open)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining(directory.toString())
        .hasMessageContaining(
            "it has format 13, but this version supports formats 4 to 12. Run the version that"
                + " wrote it: a newer version");
    // The failed opening released the directory and changed nothing.
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("has format 13");
  }

  @Test
  void aNewerFormatIsAlsoRefusedInThePartOfAnEntry() {
    store.close();
    writeMeta(new byte[] {7, 1, 1, 13, 1, 1});
    assertThatThrownBy(this::open)
        .hasMessageContaining("has format 13")
        .hasMessageContaining("a newer version");
  }

  @Test
  void aFormatFromBeforeTheFirstReleaseIsRefused() {
    store.close();
    writeMeta(new byte[] {3, 1, 1, 1, 1});
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("it has format 3, but this version supports formats 4 to 12")
        .hasMessageContaining("a build from before");
  }

  @Test
  void aMetaRowThatIsCutOffIsAFault() {
    store.close();
    writeMeta(new byte[] {4, 1});
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("damaged metadata row");
  }

  @Test
  void aFamilyOfANewerVersionIsRefused() throws IOException, RocksDBException {
    Path strange = directory.resolve("strange");
    Files.createDirectory(strange);
    try (Options options = new Options().setCreateIfMissing(true);
        RocksDB rocks = RocksDB.open(options, strange.resolve("db-1").toString());
        ColumnFamilyHandle handle =
            rocks.createColumnFamily(new ColumnFamilyDescriptor(new byte[] {'n', 'e', 'w'}))) {
      assertThat(handle.getID()).isPositive();
    }
    assertThatThrownBy(() -> RocksStateStore.open(strange, SETTINGS))
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("the unknown column families [new]");
  }

  @Test
  void factsWithoutMetaAreRefused() {
    store.close();
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("state/db-1"), SETTINGS)) {
      database.write(batchOf(database.id(ColumnFamily.FACTS), new byte[] {'k'}, new byte[] {1}));
      database.flush();
    }
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("contains facts, but no metadata");
  }

  @Test
  void aDirectoryThatAnotherStoreHoldsIsRefused() {
    assertThatThrownBy(this::open)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("cannot open " + directory)
        .hasMessageContaining("lock");
  }

  @Test
  void aDirectoryThatCannotBeMadeIsAFault() throws IOException {
    Path file = Files.createFile(directory.resolve("file"));
    assertThatThrownBy(() -> RocksStateStore.open(file.resolve("state"), SETTINGS))
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("cannot create");
  }

  @Test
  void damageOnDiskIsAFaultAndNoAnswer() throws IOException {
    for (int i = 0; i < 100; i++) {
      writer.apply(put("desired/" + i, "body".repeat(100)));
    }
    store.flush();
    store.close();
    for (Path table : files(".sst")) {
      byte[] bytes = Files.readAllBytes(table);
      bytes[40] ^= 1;
      Files.write(table, bytes);
    }
    assertThatThrownBy(
            () -> {
              try (StateStore damaged = open()) {
                rows(damaged.latest(), KeyRange.ALL);
              }
            })
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("Corruption");
  }

  @Test
  void aFlushThatFailsIsAFaultAndPublishesNothing() throws IOException {
    LogPosition flushed = writer.apply(put("desired/web", "1"));
    store.flush();
    writer.apply(put("desired/web", "2"));
    Files.move(directory.resolve("state"), directory.resolve("elsewhere"));

    assertThatThrownBy(store::flush)
        .isInstanceOf(StoreFault.class)
        .hasMessageContaining("cannot flush");
    assertThat(store.durable()).isEqualTo(flushed);
  }

  @Test
  void unwrittenRowsAreStillReadable() throws IOException {
    Files.move(directory.resolve("state"), directory.resolve("elsewhere"));
    writer.apply(put("desired/web", "1"));
    assertThatThrownBy(store::flush).isInstanceOf(StoreFault.class);
    writer.apply(put("desired/web", "2"), put("desired/db", "2"));
    // RocksDB now refuses writes, so the sealed memtable stays in memory.
    for (int again = 0; again < 2; again++) {
      assertThatThrownBy(store::flush)
          .isInstanceOf(StoreFault.class)
          .hasMessageContaining("cannot write to");
    }
    writer.apply(put("desired/db", "3"));

    assertThat(body(store.latest(), "desired/web")).contains("2");
    assertThat(body(store.latest(), "desired/db")).contains("3");
    assertThat(rows(store.latest(), KeyRange.ALL)).hasSize(2);
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      assertThat(changes(snapshot)).hasSize(4);
      for (Change change : changes(snapshot)) {
        assertThat(snapshot.change(change.at())).contains(change);
      }
    }
    assertThat(store.durable()).isEqualTo(LogPosition.NONE);
  }

  @Test
  void namesOfCallersSurviveARestart() {
    Key key = Key.of("desired/web");
    Principal alice = new Principal("alice", Principal.Kind.CLIENT, "");
    writer.apply(put("desired/web", "1"));
    store.flush();
    store.close();

    try (StateStore named = open()) {
      Writer sender = new Writer(named);
      sender.apply(new CallerCommand(alice, put("desired/web", "2")));
      sender.apply(new CallerCommand(alice, delete("desired/web")), put("desired/web", "3"));
      named.flush();
    }
    assertThat(format()).isEqualTo(MetaCodec.FORMAT);
    try (StateStore again = open();
        StateStore.Snapshot snapshot = again.snapshot()) {
      assertThat(snapshot.fact(key).orElseThrow().by()).isEmpty();
      assertThat(LongStream.rangeClosed(1, 4).mapToObj(at -> by(snapshot, at)))
          .containsExactly("", "alice", "alice", "");
    }
  }

  private static String by(StateStore.Snapshot snapshot, long revision) {
    return snapshot.required(new Position(revision, 0)).by();
  }

  private int format() {
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("state/db-1"), SETTINGS)) {
      return MetaCodec.MetaRows.standing(database).format();
    }
  }

  @Test
  void aRowOfAnUnknownVersionIsAFault() {
    store.close();
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("state/db-1"), SETTINGS)) {
      BinaryWriter meta = new BinaryWriter(64);
      MetaCodec.write(new LogPosition(1, 1), StoreMeta.EMPTY, meta);
      database.write(batchOf(database.id(ColumnFamily.META), MetaCodec.key(), meta.toBytes()));
      database.write(
          batchOf(
              database.id(ColumnFamily.FACTS),
              Bytes.utf8("desired/k").unsafeArray(),
              new byte[] {9}));
      database.flush();
    }
    try (StateStore strange = open()) {
      assertThatThrownBy(() -> rows(strange.latest(), KeyRange.ALL))
          .isInstanceOf(StoreFault.class)
          .hasMessageContaining("damaged row desired/k in facts")
          .hasMessageContaining("its version is 9");
    }
  }

  private void writeMeta(byte[] value) {
    try (RocksDatabase database = RocksDatabase.open(directory.resolve("state/db-1"), SETTINGS)) {
      database.write(batchOf(database.id(ColumnFamily.META), MetaCodec.key(), value));
      database.flush();
    }
  }

  /** A write batch with one put. */
  private static byte[] batchOf(int family, byte[] key, byte[] value) {
    BinaryWriter batch = new BinaryWriter(64);
    batch.putLong(0);
    batch.putInt(1 << 24);
    batch.putByte(5);
    batch.putVarint(family);
    batch.putSized(key);
    batch.putSized(value);
    return batch.toBytes();
  }

  private List<Path> files(String suffix) throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("state/db-1"))) {
      return files.filter(file -> file.toString().endsWith(suffix)).toList();
    }
  }
}
