// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.Writer.delete;
import static dev.stele.server.storage.Writer.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.integrity.DifferingStore;
import dev.stele.server.port.DiskCheck.Pace;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.WriteBatches;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;

/** Which damage is found in the files and rows of a store. */
final class AtRestTest {
  private static final Pace AT_ONCE = bytes -> true;
  private static final int FLIPS = 200;

  @TempDir private Path directory;

  @Test
  void healthyStoreShowsNoCorruptionDuringWrites() throws Exception {
    try (RocksStateStore store = open()) {
      assertThat(store.atRest().damage(AT_ONCE)).as("an empty one").isEmpty();
      Writer writer = filled(store);
      writer.apply(put("config/a", "not settled"), delete("config/b"));
      assertThat(store.atRest().damage(AT_ONCE)).isEmpty();
      AtomicLong read = new AtomicLong();
      assertThat(
              store
                  .atRest()
                  .damage(bytes -> {
                    read.addAndGet(bytes);
                    writer.apply(put("config/c", "while it is looked at"), delete("config/d"));
                    store.flush();
                    return true;
                  }))
          .isEmpty();
      assertThat(read.get()).isGreaterThan(200 * 1_000);
    }
  }

  @Test
  void callbackCanAbortScrub() throws Exception {
    try (RocksStateStore store = open()) {
      filled(store);
      AtomicLong asked = new AtomicLong();
      assertThat(store.atRest().damage(bytes -> asked.incrementAndGet() < 3)).isEmpty();
      assertThat(asked).hasValue(3);
    }
  }

  @Test
  void flippedByteInAnyFileIsDetectedDespiteCache() throws Exception {
    Random random = new Random(8);
    try (RocksStateStore store = open()) {
      filled(store);
      assertThat(store.atRest().damage(AT_ONCE)).isEmpty();
      List<Path> files = files();
      assertThat(files).hasSizeGreaterThan(2);
      for (int i = 0; i < FLIPS; i++) {
        Path file = files.get(random.nextInt(files.size()));
        long at = random.nextLong(Files.size(file));
        flip(file, at);
        assertThat(store.atRest().damage(AT_ONCE))
            .as("%s at %d of %d", file.getFileName(), at, Files.size(file))
            .hasValueSatisfying(why -> assertThat(why).contains(file.getFileName().toString()));
        flip(file, at);
      }
      assertThat(store.atRest().damage(AT_ONCE)).isEmpty();
    }
  }

  /**
   * The end of a file has its filter, which RocksDB skips unless the reader has a filter policy.
   */
  @Test
  void flippedByteInMetadataIsDetectedInStoreAndSnapshot() throws Exception {
    try (RocksStateStore store = open()) {
      filled(store);
      Path copy = Files.createDirectory(directory.resolve("copy"));
      try (Stream<Path> all = Files.list(directory.resolve("db-1"))) {
        for (Path file : all.filter(it -> !it.endsWith("LOCK")).toList()) {
          Files.copy(file, copy.resolve(file.getFileName()));
        }
      }
      for (Path file : files()) {
        Path copied = copy.resolve(file.getFileName());
        for (long at = Math.max(0, Files.size(file) - 4_000); at < Files.size(file); at += 100) {
          flip(file, at);
          flip(copied, at);
          assertThat(store.atRest().damage(AT_ONCE)).as("%s at %d", file, at).isPresent();
          assertThatIOException()
              .as("%s at %d", copied, at)
              .isThrownBy(() -> CheckpointWriter.CopiedState.verified(copy));
          flip(file, at);
          flip(copied, at);
        }
      }
      assertThat(CheckpointWriter.CopiedState.verified(copy)).isNotNull();
    }
  }

  @Test
  @DisabledIfEnvironmentVariable(
      named = "WINECONFIGDIR",
      matches = ".+",
      disabledReason = "Wine deletes a file only when none of its links is open")
  void missingFileIsDetected() throws Exception {
    try (RocksStateStore store = open()) {
      filled(store);
      Files.delete(files().get(0));
      assertThat(store.atRest().damage(AT_ONCE))
          .hasValueSatisfying(why -> assertThat(why).contains("damaged"));
    }
  }

  @Test
  void tamperedRowsAreDetected() throws Exception {
    try (RocksStateStore store = open()) {
      new Writer(new DifferingStore(store, "config/", () -> "y", false))
          .apply(put("config/a", "x"));
      store.flush();
      assertThat(store.atRest().damage(AT_ONCE))
          .hasValueSatisfying(why -> assertThat(why).contains("but should be", "revision 1"));
    }
  }

  @Test
  void separatelyStoredReplyIsVerified() throws Exception {
    byte[] row = SessionCodec.replyKey(new SessionId(1, 2), 9).unsafeArray();
    try (RocksStateStore store = open()) {
      Writer writer = new Writer(store);
      writer.apply(put("config/a", "x".repeat(4_000)));
      Operation get = new Operation.GetFact(Key.of("config/a"));
      for (int i = 1; i <= 9; i++) {
        SessionTag tag = new SessionTag(new SessionId(1, 2), i, 1, 0);
        writer.apply(
            new IdempotentWrite(tag, new Txn(List.of(), List.of(get), List.of(), List.of())));
      }
      store.flush();
      assertThat(store.atRest().damage(AT_ONCE)).isEmpty();
    }
    overwrite(row, Optional.of(Bytes.utf8("another")));
    assertDamaged("reply 9 in sessions", "it does not match the session's record");
    overwrite(row, Optional.empty());
    assertDamaged("reply 9 in sessions", "it is missing");
  }

  private void overwrite(byte[] row, Optional<Bytes> reply) {
    try (RocksDatabase database =
        RocksDatabase.open(directory.resolve("db-1"), StorageSettings.defaults())) {
      WriteBatches batch = new WriteBatches();
      batch.begin();
      if (reply.isPresent()) {
        BinaryWriter value = new BinaryWriter(16);
        SessionCodec.writeReply(reply.get(), value);
        batch.put(database.id(ColumnFamily.SESSIONS), row, value);
      } else {
        batch.delete(database.id(ColumnFamily.SESSIONS), row);
      }
      database.write(batch.end());
      database.flush();
    }
  }

  private void assertDamaged(String... why) throws InterruptedException {
    try (RocksStateStore store = open()) {
      assertThat(store.atRest().damage(AT_ONCE))
          .hasValueSatisfying(found -> assertThat(found).contains(why));
    }
  }

  private RocksStateStore open() {
    return RocksStateStore.open(directory, StorageSettings.defaults());
  }

  private static Writer filled(RocksStateStore store) {
    Writer writer = new Writer(store);
    Random random = new Random(1);
    byte[] body = new byte[1_000];
    for (int i = 0; i < 200; i++) {
      random.nextBytes(body);
      writer.apply(put("config/k" + i, Bytes.wrap(body.clone()).toString()));
    }
    writer.apply(delete("config/k7"));
    store.flush();
    return writer;
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> all = Files.list(directory.resolve("db-1"))) {
      return all.filter(file -> file.toString().endsWith(".sst")).sorted().toList();
    }
  }

  private static void flip(Path file, long at) throws IOException {
    try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rwd")) {
      bytes.seek(at);
      int before = bytes.read();
      bytes.seek(at);
      bytes.write(before ^ 0x10);
    }
  }
}
