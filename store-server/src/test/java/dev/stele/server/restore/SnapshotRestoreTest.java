// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import static dev.stele.server.restore.Snapshots.bound;
import static dev.stele.server.restore.Snapshots.fact;
import static dev.stele.server.restore.Snapshots.header;
import static dev.stele.server.restore.Snapshots.lease;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryApplier.Decided;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.Usage;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import dev.stele.server.restore.SnapshotRestore.Restored;
import dev.stele.server.storage.MapStateStore;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotLease;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a store contains after a restore, and which undamaged snapshots are refused. */
final class SnapshotRestoreTest {
  private static final StorageSettings SETTINGS = StorageSettings.defaults();
  private static final long FLOOR = 1L << 40;

  @TempDir private Path folder;
  private int stores;

  private Path snapshot(SnapshotHeader header, SnapshotFact... facts) {
    return Snapshots.write(folder.resolve("backup.snapshot"), header, facts);
  }

  private Restored restore(Path snapshot, Consumer<RocksStateStore> poll) throws IOException {
    Path store = folder.resolve("store-" + stores++);
    try (SnapshotRestore backup = SnapshotRestore.open(snapshot, OptionalLong.empty())) {
      Restored restored = backup.restore(store, SETTINGS, bytes -> {});
      try (RocksStateStore opened = RocksStateStore.open(store, SETTINGS)) {
        assertThat(opened.meta()).isEqualTo(restored.meta());
        assertThat(opened.applied()).isEqualTo(restored.applied());
        poll.accept(opened);
      }
      return restored;
    }
  }

  @Test
  void aFewLargeFactsAlsoReportProgress() throws IOException {
    String body = "x".repeat(200 << 10);
    Path snapshot =
        Snapshots.write(
            folder.resolve("large.snapshot"),
            header(),
            IntStream.range(10, 60).mapToObj(i -> fact("desired/" + i, body)));
    List<Long> positions = new ArrayList<>();
    try (SnapshotRestore backup = SnapshotRestore.open(snapshot, OptionalLong.empty())) {
      backup.restore(folder.resolve("store"), SETTINGS, positions::add);
    }
    assertThat(positions).hasSize(1);
  }

  @Test
  void moreFactsThanAWriteBufferHoldsGoIntoOneFile() throws IOException {
    String body = "x".repeat(200 << 10);
    Path snapshot =
        Snapshots.write(
            folder.resolve("large.snapshot"),
            header(),
            IntStream.range(10, 60).mapToObj(i -> fact("desired/" + i, body)));
    try (SnapshotRestore backup = SnapshotRestore.open(snapshot, OptionalLong.empty())) {
      backup.restore(folder.resolve("store"), SETTINGS, position -> {});
    }
    try (Stream<Path> files = Files.walk(folder.resolve("store"))) {
      Path current = files.filter(file -> file.endsWith("CURRENT")).findAny().orElseThrow();
      try (RocksDatabase database = RocksDatabase.open(current.resolveSibling(""), SETTINGS)) {
        assertThat(database.files()).filteredOn(file -> file.family().equals("facts")).hasSize(1);
      }
    }
  }

  @Test
  void factsKeepRevisionsBelowNewCompactionRevision() throws IOException {
    Path snapshot = snapshot(header(), fact("desired/a", "one"), fact("desired/b", "two"));
    Restored restored =
        restore(
            snapshot,
            store -> {
              Fact a = store.latest().fact(Key.of("desired/a")).orElseThrow();
              assertThat(a.body().toUtf8()).isEqualTo("one");
              assertThat(a.createRevision()).isEqualTo(3);
              assertThat(a.modRevision()).isEqualTo(7);
              assertThat(a.version()).isEqualTo(2);
              assertThat(store.reclaimed()).isEqualTo(FLOOR);
            });
    StoreMeta meta = restored.meta();
    assertThat(meta.identity()).contains(new ClusterIdentity("c-1", 1));
    assertThat(List.of(meta.revision(), meta.floor())).containsOnly(FLOOR);
    assertThat(meta.storeTimeMillis()).isEqualTo(5_000);
    assertThat(meta.sessions()).isEqualTo(SessionUsage.NONE);
    assertThat(meta.usage()).isEqualTo(new Usage(new TreeMap<>(Map.of("desired", 2L)), 24));
  }

  @Test
  void aHeaderThatKeepsLeasesKeepsThemAndTheirFacts() throws IOException {
    SnapshotHeader keeping =
        new SnapshotHeader(
            "c-1",
            0,
            9,
            0,
            FeatureLevels.ETCD,
            Instant.EPOCH,
            List.of(),
            "",
            3,
            true,
            Optional.empty());
    String name = EtcdKeys.leaseName(7);
    Path snapshot = snapshot(keeping, lease(name, 9), bound("stele-etcd/=a", name, 9));
    Restored restored =
        restore(
            snapshot,
            store -> {
              assertThat(store.latest().fact(Key.of("lease/" + name))).isPresent();
              assertThat(store.latest().fact(Key.of("stele-etcd/=a")).flatMap(Fact::lease))
                  .contains(new LeaseRef(name, 9));
            });
    assertThat(restored.keptLeases()).isTrue();
    assertThat(restored.leases()).isZero();
    assertThat(restored.meta().revision()).isEqualTo(FLOOR);
  }

  @Test
  void leasesEndInTheOrderOfTheirNamesEachInARevisionOfItsOwn() throws IOException {
    Path snapshot =
        snapshot(
            header(),
            bound("desired/a", "x", 9),
            bound("desired/b", "y", 4),
            fact("desired/c", "free"),
            bound("endpoint/web/1", "x", 8),
            lease("x", 8),
            lease("y", 9),
            lease("z", 10));
    Restored restored =
        restore(
            snapshot,
            store -> {
              for (String gone : List.of("desired/a", "desired/b", "endpoint/web/1", "lease/x")) {
                assertThat(store.latest().fact(Key.of(gone))).as(gone).isEmpty();
              }
              assertThat(store.latest().fact(Key.of("desired/c"))).isPresent();
              assertThat(store.latest().leaseState("x")).isEqualTo(LeaseState.NONE);
              store.latest().scanBound("x", key -> assertThat(key).isNull());
            });
    assertThat(restored.leases()).isEqualTo(3);
    assertThat(restored.meta().revision()).isEqualTo(FLOOR + 3);
    assertThat(restored.meta().floor()).isEqualTo(FLOOR);
    assertThat(restored.meta().usage().byKind()).containsOnly(Map.entry("desired", 1L));
    // No binding is left: a store with the same facts alone has the same hash.
    Restored alone = restore(snapshot(header(), fact("desired/c", "free")), store -> {});
    assertThat(restored.meta().contentHash()).isEqualTo(alone.meta().contentHash());
  }

  @Test
  void theSameFileMakesTheSameState() throws IOException {
    Path snapshot =
        snapshot(header(), bound("desired/a", "x", 9), fact("desired/b", "b"), lease("x", 9));
    Restored one = restore(snapshot, store -> {});
    Restored other = restore(snapshot, store -> {});
    assertThat(other).isEqualTo(one);
    assertThat(other.meta().stateHash()).isEqualTo(one.meta().stateHash());
  }

  @Test
  void anEmptyStoreCanBeRestored() throws IOException {
    Restored restored = restore(snapshot(header(0, 0, 0, List.of())), store -> {});
    assertThat(restored.meta().revision()).isEqualTo(FLOOR);
    assertThat(restored.meta().featureLevel()).isOne();
  }

  @Test
  void partialOrNewerSnapshotIsRejectedBeforeWriting() {
    assertThatThrownBy(() -> open(header(0, 10, 1, List.of("desired"))))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("contains only the kinds [desired]");
    int newer = Limits.FEATURE_LEVEL_MAX + 1;
    assertThatThrownBy(() -> open(header(0, 10, newer, List.of())))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("feature level " + newer);
  }

  private void open(SnapshotHeader header) throws IOException {
    SnapshotRestore.open(snapshot(header), OptionalLong.empty()).close();
  }

  @Test
  void invalidSnapshotIsRejectedNamingTheBadFact() {
    refused("desired/", "'desired/'", fact("desired/", ""));
    refused("revision", "'desired/a'", late("desired/a"));
    refused("body", "'lease/x'", fact("lease/x", "\u0001nonsense"));
    refused("cannot be bound", "'pool/x'", bound("pool/x", "y", 1));
    refused("kind/strange", "strange", fact("strange/a", ""));
    refused("lease/x", "bound", bound("desired/a", "x", 1));
  }

  @Test
  void restoresPermissionsModeAndFactAuthors() throws IOException {
    Principal alice = new Principal("alice", Principal.Kind.CLIENT, "");
    try (MapStateStore before = new MapStateStore()) {
      commit(
          before,
          new FormCluster(
              new ClusterIdentity("c-1", 0), FeatureLevels.PERMISSIONS, new TreeMap<>()));
      Principal node = new Principal("n0", Principal.Kind.NODE, "");
      commit(before, put(node, "stele-auth/grant/a", "name alice\nrole admin"));
      commit(before, put(node, "stele-auth/mode", "enforce"));
      commit(before, put(alice, "stele-auth/token/ci", "sha256 " + "0a".repeat(32)));
      commit(before, put(alice, "desired/a", "one"));

      Restored restored =
          restore(
              snapshot(Snapshots.headerWithPermissions(), saved(before)),
              store -> {
                assertThat(store.latest().fact(Key.of("desired/a")).orElseThrow().by())
                    .isEqualTo("alice");
                Permissions permissions = store.latest().permissions();
                Access write = Access.WRITE;
                Key key = Key.of("desired/b");
                assertThat(permissions.of(alice).key(write, key)).isEqualTo(Verdict.ALLOWED);
                assertThat(permissions.of(Principal.ANONYMOUS).key(write, key))
                    .isEqualTo(Verdict.REFUSED);
              });
      assertThat(restored.authMode()).contains("enforce");
      assertThat(restored.meta().contentHash()).isEqualTo(before.meta().contentHash());
      assertThat(restored.meta().usage()).isEqualTo(before.meta().usage());
    }
  }

  private static CallerCommand put(Principal caller, String key, String body) {
    return new CallerCommand(
        caller,
        new Put(Key.of(key), Bytes.utf8(body), Expect.ANYTHING, Optional.empty(), List.of()));
  }

  private static void commit(MapStateStore store, Command command) {
    Decided decided = EntryApplier.decide(store.latest(), new Stamp(1, 0, 0), List.of(command));
    assertThat(decided.results().get(0)).isNotInstanceOf(Refusal.class);
    store.commit(new LogPosition(1, store.applied().index() + 1), decided.effects());
  }

  /** All facts of a store, as a snapshot has them. */
  private static SnapshotFact[] saved(MapStateStore store) {
    List<SnapshotFact> facts = new ArrayList<>();
    store
        .latest()
        .scan(
            KeyRange.ALL,
            row -> {
              Fact fact = (Fact) row;
              return facts.add(
                  new SnapshotFact(
                      fact.key().toString(),
                      fact.body().unsafeArray(),
                      fact.createRevision(),
                      fact.modRevision(),
                      fact.version(),
                      Optional.empty(),
                      fact.by(),
                      0));
            });
    return facts.toArray(SnapshotFact[]::new);
  }

  @Test
  void invalidPermissionIsRejected() {
    SnapshotHeader header = Snapshots.headerWithPermissions();
    for (SnapshotFact wrong :
        List.of(
            fact("stele-auth/mode", "shut"),
            fact("stele-auth/role/admin", "read /"),
            fact("stele-auth/nothing", "read /"),
            new SnapshotFact(
                "desired/a", new byte[0], 1, 1, 1, Optional.empty(), "x".repeat(513), 0))) {
      assertThatThrownBy(() -> restore(snapshot(header, wrong), store -> {}))
          .isInstanceOf(RestoreException.class)
          .hasMessageContaining(wrong.key());
    }
    SnapshotFact bound =
        new SnapshotFact(
            "stele-auth/mode",
            "open".getBytes(StandardCharsets.UTF_8),
            9,
            9,
            1,
            Optional.of(new SnapshotLease("x", 8)));
    assertThatThrownBy(() -> restore(snapshot(header, lease("x", 8), bound), store -> {}))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("bound to a lease");
  }

  private static SnapshotFact late(String key) {
    return new SnapshotFact(key, new byte[0], 1, Snapshots.REVISION + 1, 1, Optional.empty());
  }

  private void refused(String why, String what, SnapshotFact fact) {
    Path snapshot = snapshot(header(), fact);
    assertThatThrownBy(() -> restore(snapshot, store -> {}))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining(why)
        .hasMessageContaining(what);
  }

  @Test
  void logStartsAfterLastLeaseEnd() throws IOException {
    Path snapshot = snapshot(header(), lease("x", 8), lease("y", 9));
    try (SnapshotRestore backup = SnapshotRestore.open(snapshot, OptionalLong.of(7))) {
      Restored restored = backup.restore(folder.resolve("s"), SETTINGS, bytes -> {});
      assertThat(restored.applied().index()).isEqualTo(3);
      assertThat(restored.meta().floor()).isEqualTo(7L << 40);
      try (StateStore store = RocksStateStore.open(folder.resolve("s"), SETTINGS)) {
        assertThat(store.durable()).isEqualTo(restored.applied());
      }
    }
  }
}
