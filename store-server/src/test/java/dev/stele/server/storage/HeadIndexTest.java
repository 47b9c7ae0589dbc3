// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EtcdCompact;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.codec.HeadCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.WriteBatches;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The index of etcd keys. */
final class HeadIndexTest {
  private static final Bytes A = EtcdKeys.encode(Bytes.utf8("a")).bytes();

  @TempDir private Path directory;

  @Test
  void aCompactionAloneSurvivesARestart() {
    try (RocksStateStore store = Copying.open(directory)) {
      new Writer(store).apply(form(4), EtcdTxn.ADVANCE, new EtcdCompact(1));
      store.flush();
    }
    try (RocksStateStore store = Copying.open(directory)) {
      assertThat(store.meta().etcdCompacted()).isEqualTo(1);
    }
  }

  @Test
  void aUsersKindOfTheSameNameIsNotIndexed() throws IOException {
    try (RocksStateStore store = Copying.open(directory)) {
      Writer writer = new Writer(store);
      writer.apply(
          new FormCluster(
              new ClusterIdentity("c", 0),
              3,
              new TreeMap<>(Map.of("stele-etcd", WorstCaseStore.policy(BodyType.BYTES)))),
          Writer.put("stele-etcd/=a", "x"));
      assertThat(store.meta().usage().facts("stele-etcd")).isEqualTo(1);
      writer.apply(Writer.deletePrefix("stele-etcd/"), Writer.delete("kind/stele-etcd"));

      writer.apply(new RaiseFeatureLevel(4));
      store.flush();
      assertThat(store.meta().hasEtcd()).isTrue();
      assertThat(store.atRest().damage(bytes -> true)).isEmpty();
    }
  }

  @Test
  void aCopiedStateHasTheIndexWithoutReclaimedTombstones() throws Exception {
    try (RocksStateStore source = Copying.open(directory.resolve("source"));
        RocksStateStore target = Copying.open(directory.resolve("target"))) {
      Command delete = EtcdTxn.of(new EtcdStep.Delete(Bytes.utf8("b"), Bytes.EMPTY, false));
      new Writer(source).apply(form(4), put("a"), put("b"), delete, new Compact(3));
      assertThat(source.reclaim(3, 10)).isFalse();
      try (Checkpoint checkpoint = source.checkpoints().take()) {
        Copying.copy(checkpoint, target.intake());
      }
    }
    try (RocksStateStore target = Copying.open(directory.resolve("target"));
        StateStore.Snapshot snapshot = target.snapshot()) {
      List<Bytes> keys = new ArrayList<>();
      snapshot.scanHeads(EtcdKeys.ALL, 0, head -> keys.add(head.key().bytes()));
      assertThat(keys).containsExactly(A);
    }
  }

  @Test
  void countingDoesNotReadTheFacts() {
    tamper((database, batch) -> batch.delete(database.id(ColumnFamily.FACTS), A.unsafeArray()));
    try (RocksStateStore store = Copying.open(directory);
        StateStore.Snapshot snapshot = store.snapshot()) {
      assertThat(snapshot.etcdBefore(Position.behind(1)).orElseThrow().count(EtcdKeys.ALL))
          .isEqualTo(1);
    }
  }

  @Test
  void theVerifierFindsAMissingHead() {
    tamper((database, batch) -> batch.delete(database.id(HeadCodec.FAMILY), HeadCodec.key(A)));
    try (RocksStateStore store = Copying.open(directory)) {
      assertThat(store.atRest().damage(bytes -> true))
          .hasValueSatisfying(why -> assertThat(why).contains("does not match the facts"));
    }
  }

  /** Stores the key {@code a}, and then changes the database directly. */
  private void tamper(BiConsumer<RocksDatabase, WriteBatches> change) {
    try (RocksStateStore store = Copying.open(directory)) {
      new Writer(store).apply(form(4), put("a"));
      store.flush();
    }
    try (RocksDatabase database =
        RocksDatabase.open(directory.resolve("db-1"), StorageSettings.defaults())) {
      WriteBatches batch = new WriteBatches();
      batch.begin();
      change.accept(database, batch);
      database.write(batch.end());
      database.flush();
    }
  }

  private static Command form(int level) {
    return new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>());
  }

  private static Command put(String key) {
    return EtcdTxn.of(new EtcdStep.Put(Bytes.utf8(key), Bytes.utf8("x"), 0, false, false, false));
  }
}
