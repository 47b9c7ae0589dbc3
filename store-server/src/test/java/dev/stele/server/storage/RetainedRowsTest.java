// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.View;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.StateStore;
import dev.stele.testsupport.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Replacing old facts needs neither disk space nor reads for their values. */
final class RetainedRowsTest {
  private static final long MIB = 1 << 20;

  /** Every disk is short of this. */
  private static final long HUGE_RESERVE = 1L << 60;

  @TempDir private Path directory;
  private final Random random = new Random(Seeds.of("retained.seed"));
  private RocksStateStore store;
  private Writer writer;

  private void open(long reserveBytes) {
    store = RocksStateStore.open(directory, StorageSettings.defaults().withReserve(reserveBytes));
    writer = new Writer(store);
  }

  @AfterEach
  void close() {
    store.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void replacingOldFactsOnALowDiskTakesNoSpaceAndTheFormatReturns(boolean overwrites)
      throws Exception {
    open(HUGE_RESERVE);
    fillWithOldFacts(6, 300);
    long before = store.sizeBytes();
    int format = format();

    for (int i = 0; i < 300; i++) {
      writer.apply(overwrites ? Writer.put("desired/" + i, "x") : Writer.delete("desired/" + i));
    }
    store.flush();

    assertThat(store.sizeBytes() - before).isLessThan(MIB / 4);
    assertThat(format()).isEqualTo(12);
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      Change last = snapshot.required(new Position(snapshot.meta().revision(), 0));
      assertThat(((Fact) snapshot.before(last).orElseThrow()).body().length()).isEqualTo(16_000);
    }
    compact(store, store.meta().revision());
    assertThat(store.giveBack(() -> true, store::usableBytes).missingBytes()).isZero();
    assertThat(store.sizeBytes()).isLessThan(MIB);
    assertThat(format()).isEqualTo(format);
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 7})
  void aWideDeleteIsRetainedOnAnAmpleDiskToo(int level) throws IOException {
    open(0);
    fillWithOldFacts(level, 700);

    writer.apply(Writer.deletePrefix("desired/"));

    assertThat(format()).isEqualTo(12);
  }

  @Test
  void olderEtcdKeysGetHashesSoThatNoDeleteOrHashReadsTheirValues() {
    open(0);
    writer.apply(form(6));
    for (int i = 0; i < 50; i++) {
      Bytes key = Bytes.utf8("k" + i);
      writer.apply(
          EtcdTxn.of(new EtcdStep.Put(key, Bytes.utf8(body(999)), 0, false, false, false)));
    }
    store.flush();
    assertThat(store.hashHeads()).isFalse();
    List<Row> facts = scan(store.latest(), EtcdKeys.ALL, true);
    assertThat(facts).hasSize(50).allMatch(Fact.class::isInstance);

    writer.apply(new RaiseFeatureLevel(7));
    assertThat(scan(store.latest(), EtcdKeys.ALL, true)).isEqualTo(facts);
    assertThat(store.hashHeads()).isFalse();

    assertThat(scan(store.latest(), EtcdKeys.ALL, true))
        .isEqualTo(facts.stream().map(row -> Fact.FactHead.of((Fact) row)).toList());
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      assertThat(snapshot.etcdBefore(Position.behind(25)).orElseThrow().hashSum())
          .isEqualTo(
              facts.stream()
                  .filter(row -> row.modified().revision() <= 25)
                  .mapToLong(row -> ((Fact) row).hash())
                  .sum());
    }
    assertThat(store.atRest().damage(bytes -> true)).isEmpty();
  }

  /** The disk is low after some restarts, so copies and several retained rows of a key mix. */
  @Test
  void everyReadAgreesWithATwinThatRetainsNothing() throws InterruptedException {
    open(HUGE_RESERVE);
    try (MapStateStore twin = new MapStateStore()) {
      Writer twins = new Writer(twin);
      for (int round = 0; round < 600; round++) {
        String key =
            "desired/" + "a".repeat(1 + random.nextInt(3)) + (random.nextBoolean() ? "" : "b");
        int choice = random.nextInt(40);
        if (choice < 22) {
          Command command =
              choice < 15
                  ? Writer.put(key, body(30))
                  : choice < 21 ? Writer.delete(key) : Writer.deletePrefix(key);
          writer.apply(command);
          twins.apply(command);
        } else if (choice < 28) {
          writer.pass(HistoryDistance.REVISIONS - 2);
          twins.pass(HistoryDistance.REVISIONS - 2);
        } else if (choice < 30) {
          long floor = Math.max(1, store.meta().revision() - random.nextInt(300_000));
          compact(store, floor);
          compact(twin, floor);
        } else if (choice == 30) {
          store.giveBack(() -> true, store::usableBytes);
        } else if (choice == 31) {
          store.flush();
          store.close();
          open(random.nextInt(4) == 0 ? 0 : HUGE_RESERVE);
        } else {
          store.writeBack();
        }
        assertThat(reads(store, Key.of(key)))
            .as("round %d", round)
            .isEqualTo(reads(twin, Key.of(key)));
      }
    }
    assertThat(store.atRest().damage(bytes -> true)).isEmpty();
  }

  private static List<Object> reads(StateStore which, Key key) {
    List<Object> reads = new ArrayList<>();
    try (StateStore.Snapshot snapshot = which.snapshot()) {
      reads.add(snapshot.row(key));
      reads.add(scan(snapshot, KeyRange.ALL, false));
      reads.add(scan(snapshot, KeyRange.single(key), false));
      reads.add(scan(snapshot, new KeyRange(key.bytes().next(), Optional.empty()), false));
      snapshot.scan(KeyRange.ALL, first -> !reads.add(first));
      snapshot.scanChanges(
          Position.NONE, change -> reads.add(List.of(change, snapshot.before(change))));
    }
    return reads;
  }

  private static List<Row> scan(View view, KeyRange range, boolean acceptsHeads) {
    List<Row> rows = new ArrayList<>();
    view.scan(range, View.RowVisitor.acceptingHeads(acceptsHeads, rows::add));
    return rows;
  }

  private void fillWithOldFacts(int level, int count) {
    writer.apply(form(level));
    for (int i = 0; i < count; i++) {
      writer.apply(Writer.put("desired/" + i, body(12_000)));
    }
    store.flush();
    writer.pass(HistoryDistance.REVISIONS + 1);
    store.flush();
  }

  private static Command form(int level) {
    return new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>());
  }

  private void compact(StateStore which, long floor) {
    new Writer(which).apply(new Compact(floor));
    while (which.reclaim(which.meta().floor(), 1 + random.nextInt(5))) {
      assertThat(which.reclaimed()).isPositive();
    }
  }

  private int format() throws IOException {
    try (Checkpoints.Checkpoint copy = store.checkpoints().take()) {
      return copy.manifest().storeFormat();
    }
  }

  private String body(int randomBytes) {
    byte[] bytes = new byte[randomBytes];
    random.nextBytes(bytes);
    return Base64.getEncoder().encodeToString(bytes);
  }
}
