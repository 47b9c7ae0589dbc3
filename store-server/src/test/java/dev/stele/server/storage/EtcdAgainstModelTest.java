// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EtcdCompact;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdOutcome;
import dev.stele.server.core.command.EtcdRefusal;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn.Compare.Relation;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.EtcdReader;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.testsupport.Seeds;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs random etcd transactions on a real store, which meanwhile compacts, reclaims and restarts,
 * and compares outcomes and reads of the past with {@link EtcdModel}. {@code -Detcd.seed=N} picks
 * another run.
 */
final class EtcdAgainstModelTest {
  private static final List<Bytes> KEYS =
      Stream.of("\0", "/", "/a", "/a\0", "/a/", "/a/b", "/a0", "a b", "é")
          .map(Bytes::utf8)
          .toList();

  private final Random random = new Random(Seeds.of("etcd.seed"));
  private final EtcdModel model = new EtcdModel();
  @TempDir private Path directory;
  private RocksStateStore store;

  private StorageSettings settings;

  @AfterEach
  void close() {
    store.close();
  }

  /**
   * Level 7 hashes the heads, and no disk has a reserve of 2^60, so replaced facts are retained.
   */
  @ParameterizedTest
  @CsvSource({"4, 0", "7, 1152921504606846976"})
  void outcomesAndReadsAgreeWithTheModel(int level, long reserveBytes) throws MalformedException {
    settings = Copying.SETTINGS.withReserve(reserveBytes);
    store = RocksStateStore.open(directory, settings);
    decide(new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>()));
    for (int i = 0; i < 3_000; i++) {
      transact(txn(1));
      disturb();
      checkRead();
    }
    assertThat(model.statesBefore).hasSizeGreaterThan(500);
    store.flush();
    assertThat(store.atRest().damage(bytes -> true)).isEmpty();
  }

  private void transact(EtcdTxn txn) throws MalformedException {
    if (txn.violation(EtcdLimits.DEFAULT).isPresent() || txn.equals(EtcdTxn.ADVANCE)) {
      return;
    }
    EtcdOutcome expected = model.apply(txn);
    Result result = txn.isReadOnly() ? txn.evaluate(store.latest()) : decide(txn);
    if (result instanceof Refusal refusal) {
      assertThat(model.refusals).as("%s", txn).contains(EtcdRefusal.of(refusal).orElseThrow());
    } else {
      assertThat(model.refusals).as("%s", txn).isEmpty();
      assertThat(result).as("%s", txn).isEqualTo(expected);
      assertThat(expected.revision()).isEqualTo(model.revision);
      assertThat(EtcdOutcome.decode(expected.encode())).isEqualTo(expected);
    }
    assertThat(store.meta().revision()).isEqualTo(model.revision);
  }

  private void disturb() {
    long recent = Math.max(1, model.revision - random.nextInt(6));
    int choice = model.revision == 0 ? -1 : random.nextInt(200);
    switch (choice) {
      case 0, 1, 2, 3, 4, 5, 6, 7 -> grantOrRevoke(1 + random.nextInt(2));
      case 8, 9, 10, 11, 12, 13, 14, 15 -> store.writeBack();
      case 16, 17, 18, 19 -> {
        decide(new Compact(recent));
        model.compacted = Math.max(model.compacted, recent + 1);
      }
      case 20, 21 -> {
        decide(new EtcdCompact(recent));
        model.compacted = Math.max(model.compacted, recent);
      }
      case 22, 23 -> store.reclaim(store.meta().floor(), 1 + random.nextInt(100));
      case 24 -> {
        new Writer(store).pass(HistoryDistance.REVISIONS);
        model.revision += HistoryDistance.REVISIONS;
      }
      case 25 -> {
        StoreMeta before = store.meta();
        store.flush();
        store.close();
        store = RocksStateStore.open(directory, settings);
        assertThat(store.meta()).isEqualTo(before);
        assertThat(store.atRest().damage(bytes -> true)).isEmpty();
      }
      default -> {}
    }
  }

  private void grantOrRevoke(long id) {
    String name = EtcdKeys.leaseName(id);
    if (model.leases.add(id)) {
      decide(new AcquireLease(name, "h", 10_000, Bytes.EMPTY));
      model.revision++;
    } else {
      long token = store.latest().fact(Leases.key(name)).orElseThrow().modRevision();
      decide(new ReleaseLease(new LeaseRef(name, token)));
      model.revoke(id);
    }
  }

  private void checkRead() {
    long revision = Math.max(1, model.revision + 1 - random.nextInt(20));
    Position position = new Position(revision, revision > model.revision ? 0 : random.nextInt(3));
    Bytes key = pick(KEYS);
    Bytes end = random.nextBoolean() ? KEYS.get(0) : end();
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      Optional<EtcdReader> found = snapshot.etcdBefore(position);
      assertThat(found.isPresent()).isEqualTo(revision > snapshot.reclaimed());
      found.ifPresent(reader ->
          assertThat(read(reader, EtcdKeys.range(key, end)))
              .as("before %s", position)
              .isEqualTo(model.rangeBefore(position, key, end)));
    }
  }

  /** Reads the range in every way that the reader offers. */
  private static List<EtcdModel.Entry> read(EtcdReader reader, KeyRange range) {
    List<Fact> facts = new ArrayList<>();
    reader.facts(range, facts::add);
    assertThat(reader.count(range)).isEqualTo(facts.size());
    KeyRange rest = range;
    for (Fact fact : facts) {
      List<EtcdHead> first = new ArrayList<>();
      reader.heads(rest, head -> !first.add(head));
      assertThat(first).containsExactly(EtcdHead.of(fact));
      assertThat(reader.fact(fact.key())).contains(fact);
      rest = rest.after(fact.key());
    }
    return facts.stream()
        .map(fact ->
            new EtcdModel.Entry(
                EtcdKeys.decode(fact.key()),
                fact.body(),
                fact.createRevision(),
                fact.modRevision(),
                fact.version(),
                EtcdKeys.leaseId(fact)))
        .toList();
  }

  private EtcdTxn txn(int depth) {
    return new EtcdTxn(
        some(1, this::compare), some(4, () -> step(depth)), some(2, () -> step(depth)));
  }

  private EtcdCompare compare() {
    return new EtcdCompare(
        pick(KEYS),
        end(),
        pick(List.of(EtcdCompare.Target.values())),
        pick(List.of(Relation.values())),
        random.nextBoolean() ? random.nextInt(3) : model.revision - random.nextInt(4),
        value());
  }

  private EtcdStep step(int depth) {
    long lease = random.nextInt(5) == 0 ? 1 + random.nextInt(2) : 0;
    return switch (random.nextInt(depth < 3 ? 12 : 10)) {
      case 0 -> new EtcdStep.Put(pick(KEYS), Bytes.EMPTY, lease, true, false, false);
      case 1 -> new EtcdStep.Put(pick(KEYS), value(), 0, false, true, false);
      case 2, 3 -> new EtcdStep.Delete(pick(KEYS), end(), false);
      case 4 -> new EtcdStep.Range(pick(KEYS), end(), model.revision + 1 - random.nextInt(8));
      case 10, 11 -> txn(depth + 1);
      default -> new EtcdStep.Put(pick(KEYS), value(), lease, false, false, false);
    };
  }

  private Bytes end() {
    return random.nextBoolean() ? Bytes.EMPTY : pick(KEYS);
  }

  private Bytes value() {
    return Bytes.utf8(pick(List.of("", "x", "xy", "é")));
  }

  private <T> List<T> some(int most, Supplier<T> element) {
    return Stream.generate(element).limit(random.nextInt(most + 1)).toList();
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private Result decide(Command command) {
    EntryApplier.Decided decided =
        EntryApplier.decide(store.latest(), new Stamp(3, 0, 0), List.of(command));
    store.commit(new LogPosition(3, store.applied().index() + 1), decided.effects());
    return decided.results().get(0);
  }
}
