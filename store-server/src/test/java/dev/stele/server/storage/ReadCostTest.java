// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.view.EtcdReader;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.core.view.PastFact;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.scan.SegmentScan;
import dev.stele.server.storage.scan.VersionIndex;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads are right, and cost what they return, whatever deleted keys and versions surround them. */
final class ReadCostTest {
  private static final int KEYS = 20_000;
  private static final int RANDOM_KEYS = 2_000;

  @TempDir private Path directory;
  private RocksStateStore store;
  private Writer writer;

  @BeforeEach
  void open() {
    store = Copying.open(directory);
    writer = new Writer(store);
    writer.apply(
        new FormCluster(new ClusterIdentity("c", 0), Limits.FEATURE_LEVEL_MAX, new TreeMap<>()));
  }

  @AfterEach
  void close() {
    store.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readsSkipTheDeletedHeadOfAQueue(boolean reclaimed) {
    put(0, KEYS, n -> true);
    delete(0, KEYS - 3);
    if (reclaimed) {
      compact();
    }
    store.flush();

    assertThat(rowsRead(view -> assertThat(now(view).count(EtcdKeys.ALL)).isEqualTo(3)))
        .isLessThan(10);
    assertThat(
            rowsRead(
                view -> assertThat(FactPage.read(view, EtcdKeys.ALL, 1, false).facts()).hasSize(1)))
        .isLessThan(10);
    long before = store.rowsRead();
    delete(0, KEYS);
    assertThat(store.rowsRead() - before).as("a range delete").isLessThan(20);
  }

  @Test
  void aScanIsRememberedAlthoughReclaimingAdvancesMeanwhile() {
    put(0, KEYS, n -> true);
    delete(0, KEYS - 3);
    long floor = store.meta().revision();
    put(KEYS - 1, KEYS, n -> true);
    writer.apply(new Compact(floor));
    assertThat(store.reclaim(floor, 100)).isTrue();
    try (StateStore.Snapshot view = store.snapshot()) {
      assertThat(store.reclaim(floor, 100)).isTrue();
      assertThat(now(view).count(EtcdKeys.ALL)).isEqualTo(3);
    }

    long before = store.rowsRead();
    try (StateStore.Snapshot view = store.snapshot()) {
      assertThat(now(view).count(EtcdKeys.ALL)).isEqualTo(3);
    }
    assertThat(store.rowsRead() - before).isLessThan(10);
  }

  @Test
  void aListSkipsTheDeletedKeysBetweenItsFacts() {
    put(0, KEYS, n -> true);
    for (int n = 0; n < KEYS; n += 100) {
      delete(n + 1, n + 100);
    }
    store.flush();

    assertThat(
            rowsRead(view ->
                assertThat(FactPage.read(view, EtcdKeys.ALL, 1000, false).facts())
                    .hasSize(KEYS / 100)))
        .isLessThan(2 * KEYS / 100);
  }

  @Test
  void aCountReadsFewKeysWhileOthersWrite() {
    put(0, KEYS, n -> n % 2 == 0);
    store.flush();
    assertThat(rowsRead(view -> now(view).count(EtcdKeys.ALL))).isZero();

    put(0, KEYS, n -> n % 100 == 1);
    store.flush();
    put(0, KEYS, n -> n % 100 == 2);
    long before = store.rowsRead();
    try (StateStore.Snapshot view = store.snapshot()) {
      assertThat(now(view).count(EtcdKeys.ALL)).isEqualTo(KEYS / 2 + KEYS / 100);
      assertThat(now(view).count(range(1000, 19_000))).isEqualTo(9_180);
    }
    assertThat(store.rowsRead() - before).isLessThan(3 * SegmentScan.SEGMENT_FACTS);
  }

  @Test
  void aQueueLeavesNoSegmentsBehind() {
    for (int n = 0; n < 5_000; n += 100) {
      put(n, n + 100, any -> true);
      delete(n, n + 99);
      store.writeBack();
      long unused = rowsRead(view -> now(view).count(range(0, KEYS)));
      delete(n + 99, n + 100);
    }
    store.writeBack();
    long unused = rowsRead(view -> now(view).count(range(0, KEYS)));
    long before = store.segmentBytes();

    compact();

    assertThat(store.segmentBytes()).isLessThan(before / 10);
  }

  /** Each step reads as etcd's protocol does for a limit of 1: the first key, then a count. */
  @ParameterizedTest
  @ValueSource(ints = {7, 20, 50})
  void aQueueWithABacklogCostsTheSameAsItAges(int step) {
    int backlog = 300;
    put(0, backlog, n -> true);
    for (int n = 0; n < 100 * step; n += step) {
      put(n + backlog, n + backlog + step, any -> true);
      delete(n, n + step);
      store.writeBack();
      try (StateStore.Snapshot view = store.snapshot()) {
        Key first = firstKey(view);
        assertThat(first).isEqualTo(key(n + step));
        assertThat(now(view).count(EtcdKeys.ALL.after(first))).isEqualTo(backlog - 1);
      }
    }

    assertThat(rowsRead(ReadCostTest::firstKey)).isLessThan(SegmentScan.SEGMENT_FACTS);
    compact();
    assertThat(store.segmentBytes()).isLessThan(2_000);
  }

  private static Key firstKey(StateStore.Snapshot view) {
    return FactPage.read(view, EtcdKeys.ALL, 1, false).facts().get(0).key();
  }

  /** A response in flight reads below the floor. */
  @ParameterizedTest
  @ValueSource(ints = {60, KEYS})
  void aSnapshotKeepsTheDeletedKeysThatAreReclaimedWhileItIsOpen(int deletes) {
    put(0, 100, n -> true);
    long revision = store.meta().revision();
    delete(0, 100);
    long floor = store.meta().revision();
    put(100, 101, n -> true);
    writer.apply(new Compact(floor));
    store.writeBack();

    try (StateStore.Snapshot older = store.snapshot()) {
      assertThat(store.reclaim(floor, deletes)).isEqualTo(deletes < 100);
      try (StateStore.Snapshot newer = store.snapshot()) {
        assertThat(now(newer).count(EtcdKeys.ALL)).isEqualTo(1);
      }

      assertThat(at(older, revision).count(EtcdKeys.ALL)).isEqualTo(100);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPastReadSkipsLaterVersions(boolean recreated) {
    for (int n = 0; n < 4_000; n++) {
      if (recreated && n % 2 == 1) {
        delete(0, 1);
      } else {
        put(0, 1, any -> true);
      }
    }
    store.flush();

    long before = store.rowsRead();
    try (StateStore.Snapshot view = store.snapshot()) {
      for (long revision = 1; revision < 200; revision += 2) {
        assertThat(at(view, revision).fact(key(0)).map(Fact::modRevision)).contains(revision);
        assertThat(
                PastFact.at(view.row(key(0)).orElseThrow(), view, revision, 0)
                    .map(Fact::modRevision))
            .contains(revision);
      }
    }
    assertThat((store.rowsRead() - before) / 200).isLessThan(3 * VersionIndex.VERSIONS_PER_ROW);
  }

  @Test
  void theSampledVersionsEndWithTheirHistory() throws InterruptedException {
    for (int n = 0; n < 100; n++) {
      put(0, 1, any -> true);
    }
    store.flush();
    try (StateStore.Snapshot view = store.snapshot()) {
      assertThat(view.changeNear(key(0), Position.NONE)).isPresent();
    }

    writer.apply(new Compact(50));
    assertThat(store.reclaim(50, 10)).isFalse();
    store.limitReclaimed(Long.MAX_VALUE, () -> true);
    put(1, 2, any -> true);
    store.flush();

    try (StateStore.Snapshot view = store.snapshot()) {
      assertThat(view.changeNear(key(0), Position.NONE).map(change -> change.at().revision()))
          .contains(56L);
    }
  }

  /** The writes are long runs, so that all kinds of segments come and go. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void randomReadsAgreeWithAModel(long seed) {
    Random random = new Random(seed);
    NavigableMap<Integer, Long> model = new TreeMap<>();
    NavigableMap<Long, NavigableMap<Integer, Long>> states = new TreeMap<>();
    put(0, 1, n -> true);
    model.put(0, 1L);
    StateStore.Snapshot older = store.snapshot();
    try {
      for (int step = 0; step < 250; step++) {
        states.put(store.meta().revision(), new TreeMap<>(model));
        check(random, older, states);
        try (StateStore.Snapshot view = store.snapshot()) {
          for (int read = 0; read < 3; read++) {
            check(random, view, states);
          }
        }
        if (random.nextInt(4) == 0) {
          older.close();
          older = store.snapshot();
        }
        change(random, model);
      }
    } finally {
      older.close();
    }
  }

  private void change(Random random, NavigableMap<Integer, Long> model) {
    int from = random.nextInt(RANDOM_KEYS);
    int to = Math.min(RANDOM_KEYS, from + 1 + random.nextInt(random.nextBoolean() ? 5 : 900));
    int every = random.nextBoolean() ? 1 : 1 + random.nextInt(40);
    switch (random.nextInt(10)) {
      case 0, 1, 2 -> model.putAll(put(from, to, n -> (n - from) % every == 0));
      case 3, 4, 5 -> {
        delete(from, to);
        model.subMap(from, to).clear();
      }
      case 6 -> {
        long floor =
            Math.max(store.meta().floor(), store.meta().revision() - 1 - random.nextInt(40));
        if (floor > store.meta().floor()) {
          writer.apply(new Compact(floor));
        }
        boolean unused = floor > 0 && store.reclaim(floor, 1 + random.nextInt(3_000));
      }
      default -> store.writeBack();
    }
  }

  private static void check(
      Random random,
      StateStore.Snapshot view,
      NavigableMap<Long, NavigableMap<Integer, Long>> states) {
    List<Long> readable =
        List.copyOf(
            states.subMap(view.meta().floor(), true, view.meta().revision(), true).keySet());
    long revision =
        readable.get(random.nextInt(3) > 0 ? readable.size() - 1 : random.nextInt(readable.size()));
    int from = random.nextBoolean() ? 0 : random.nextInt(RANDOM_KEYS);
    int to = random.nextBoolean() ? RANDOM_KEYS : from + 1 + random.nextInt(RANDOM_KEYS - from);
    int limit = random.nextBoolean() ? 1 + random.nextInt(3) : 1000;
    NavigableMap<Integer, Long> state = states.get(revision).subMap(from, true, to, false);
    List<Map.Entry<Key, Long>> expected =
        state.entrySet().stream()
            .limit(limit)
            .map(it -> Map.entry(key(it.getKey()), it.getValue()))
            .toList();
    List<Map.Entry<Key, Long>> found = new ArrayList<>();
    switch (random.nextInt(3)) {
      case 0 -> {
        assertThat(at(view, revision).count(range(from, to))).isEqualTo(state.size());
        return;
      }
      case 1 ->
          at(view, revision)
              .heads(
                  range(from, to),
                  head ->
                      found.add(Map.entry(head.key(), head.modRevision())) && found.size() < limit);
      default ->
          FactPage.readAt(view, view, revision, range(from, to), limit, false)
              .facts()
              .forEach(fact -> found.add(Map.entry(fact.key(), fact.modRevision())));
    }
    assertThat(found).isEqualTo(expected);
  }

  /** The rows that the second of two such reads takes from RocksDB. */
  private long rowsRead(Consumer<StateStore.Snapshot> read) {
    try (StateStore.Snapshot view = store.snapshot()) {
      read.accept(view);
      long before = store.rowsRead();
      read.accept(view);
      return store.rowsRead() - before;
    }
  }

  private static EtcdReader now(StateStore.Snapshot view) {
    return at(view, view.meta().revision());
  }

  private static EtcdReader at(StateStore.Snapshot view, long revision) {
    return view.etcdBefore(Position.behind(revision)).orElseThrow();
  }

  /** Returns the revision of each put. */
  private Map<Integer, Long> put(int from, int to, IntPredicate wanted) {
    List<Integer> all = IntStream.range(from, to).filter(wanted).boxed().toList();
    Map<Integer, Long> revisions = new TreeMap<>();
    for (int first = 0; first < all.size(); first += 128) {
      List<Integer> batch = all.subList(first, Math.min(all.size(), first + 128));
      List<EtcdStep> puts =
          batch.stream()
              .<EtcdStep>map(
                  n -> new EtcdStep.Put(name(n), Bytes.utf8("x"), 0, false, false, false))
              .toList();
      writer.apply(new EtcdTxn(List.of(), puts, List.of()));
      batch.forEach(n -> revisions.put(n, store.meta().revision()));
    }
    return revisions;
  }

  private void delete(int from, int to) {
    writer.apply(EtcdTxn.of(new EtcdStep.Delete(name(from), name(to), false)));
  }

  private void compact() {
    long floor = store.meta().revision();
    writer.apply(
        EtcdTxn.of(new EtcdStep.Put(name(KEYS - 1), Bytes.EMPTY, 0, false, false, false)),
        new Compact(floor));
    assertThat(store.reclaim(floor, 2 * KEYS)).isFalse();
  }

  private static Bytes name(int n) {
    return Bytes.utf8("/q/" + (100_000 + n));
  }

  private static Key key(int n) {
    return EtcdKeys.encode(name(n));
  }

  private static KeyRange range(int from, int to) {
    return EtcdKeys.range(name(from), name(to));
  }
}
