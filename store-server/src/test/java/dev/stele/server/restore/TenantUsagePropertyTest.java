// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import static dev.stele.server.core.TenantStore.acquire;
import static dev.stele.server.core.TenantStore.delete;
import static dev.stele.server.core.TenantStore.etcdPut;
import static dev.stele.server.core.TenantStore.put;
import static dev.stele.server.core.TenantStore.register;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.stele.server.api.grpc.parse.BodyCodec;
import dev.stele.server.core.TenantStore;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.TenantUsage;
import dev.stele.server.core.view.View;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.storage.StorageSettings;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotLease;
import dev.stele.testsupport.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The usage of tenants equals an independent recount. {@code -Dtenants.seed=N} repeats a run. */
final class TenantUsagePropertyTest {
  private static final long SEED = Seeds.of("tenants.seed");
  private static final int STEPS = Integer.getInteger("tenants.steps", 1_500);
  private static final StorageSettings SETTINGS = StorageSettings.defaults();
  private static final List<String> NAMES = List.of("a", "ab", "b");
  private static final List<String> PREFIXES = List.of("/a/", "/ab/", "/b/", "/b/x/", "a/");

  private final Random random = new Random(SEED);
  @TempDir private Path folder;

  @Test
  void usageEqualsARecountAfterRandomCommandsRestartsAndRestores() throws IOException {
    int overQuota = 0;
    int accepted = 0;
    for (int life = 0; life < 3; life++) {
      Path directory = folder.resolve("store-" + life);
      try (RocksStateStore store = RocksStateStore.open(directory, SETTINGS)) {
        TenantStore log = new TenantStore(store).formedAt(FeatureLevels.TENANTS);
        assertRecount(store, "the restore");
        NAMES.forEach(name -> log.user(name, "write tenant:" + name));
        for (int step = 0; step < STEPS; step++) {
          Command command = command(log);
          Optional<Refusal> refusal =
              command instanceof ExpireLease
                  ? log.decide(command)
                  : command instanceof AcquireLease
                      ? log.as(any(NAMES), command)
                      : log.asNode(command);
          accepted += refusal.isEmpty() ? 1 : 0;
          if (refusal.filter(it -> it.details().containsKey(Refusal.TENANT)).isPresent()) {
            overQuota++;
            assertThat(command)
                .isNotInstanceOfAny(Delete.class, ReleaseLease.class, ExpireLease.class);
          }
          assertRecount(store, command);
        }
        store.flush();
      }
      try (RocksStateStore store = RocksStateStore.open(directory, SETTINGS);
          SnapshotRestore backup =
              SnapshotRestore.open(save(store.latest(), life == 0), OptionalLong.empty())) {
        assertRecount(store, "the restart");
        backup.restore(folder.resolve("store-" + (life + 1)), SETTINGS, bytes -> {});
      }
    }
    System.out.println(
        "seed " + SEED + ": " + accepted + " accepted, " + overQuota + " over quota");
    assertThat(overQuota).as("seed %s", SEED).isPositive();
    assertThat(accepted).as("seed %s", SEED).isGreaterThan(STEPS);
  }

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private String name() {
    return any(NAMES) + any(List.of("", "/x", "/y", "/x/z", "-x"));
  }

  private String lease() {
    return any(List.of(name(), "member/" + name(), EtcdKeys.leaseName(1 + random.nextInt(4))));
  }

  private Command command(TenantStore log) {
    String body = "x".repeat(random.nextInt(40));
    String key = any(List.of("config/", "desired/")) + name();
    String etcdKey = any(PREFIXES) + any(List.of("", "k", "l", "x/k"));
    return switch (random.nextInt(18)) {
      case 0 -> put("stele-auth/tenant/" + any(NAMES), definition());
      case 1 -> random.nextInt(6) > 0 ? delete(key) : delete("stele-auth/tenant/" + any(NAMES));
      case 2, 3 -> put(key, body);
      case 4 ->
          new Put(
              Key.of(key),
              Bytes.utf8(body),
              Expect.ANYTHING,
              Optional.of(log.held(lease())),
              List.of());
      case 5 -> delete(any(List.of("config/", "member/", key + "/")));
      case 6, 7 -> etcdPut(etcdKey, body, random.nextBoolean() ? 0 : random.nextInt(5));
      case 8 ->
          EtcdTxn.of(new EtcdStep.Delete(Bytes.utf8(etcdKey), Bytes.utf8(any(PREFIXES)), false));
      case 9, 10 -> acquire(lease());
      case 11 -> register(name());
      case 12 -> new ExpireLease(1, log.held(lease()));
      case 13 -> new ReleaseLease(log.held(lease()));
      case 14 -> new HandOverLease(log.held(lease()), "etcd:" + any(NAMES));
      case 15 -> new Compact(log.store().meta().revision());
      default ->
          new Txn(
              List.of(),
              Stream.generate(() -> operation(body)).limit(3).toList(),
              List.of(),
              List.of());
    };
  }

  private Txn.Operation operation(String body) {
    Key key = Key.of("config/" + name());
    return switch (random.nextInt(12)) {
      case 0 ->
          new Txn.Operation.PutFact(
              Key.of("stele-auth/tenant/" + any(NAMES)),
              Bytes.utf8(definition()),
              Optional.empty());
      case 1, 2, 3, 4 -> new Txn.Operation.DeleteFacts(KeyRange.single(key));
      default -> new Txn.Operation.PutFact(key, Bytes.utf8(body), Optional.empty());
    };
  }

  private String definition() {
    return any(List.of("", "etcd " + any(PREFIXES) + "\n"))
        + any(
            List.of(
                "",
                "limit facts " + random.nextInt(12),
                "limit bytes " + random.nextInt(400),
                "limit leases " + random.nextInt(4)));
  }

  private static List<Fact> facts(View view) {
    List<Fact> facts = new ArrayList<>();
    view.scan(KeyRange.ALL, row -> !(row instanceof Fact fact) || facts.add(fact));
    return facts;
  }

  private static void assertRecount(StateStore store, Object after) {
    List<Fact> facts = facts(store.latest());
    SortedMap<String, TenantUsage> expected = new TreeMap<>();
    for (String tenant : NAMES) {
      store
          .latest()
          .fact(Key.of("stele-auth/tenant/" + tenant))
          .ifPresent(
              defined -> expected.put(tenant, recount(facts, tenant, defined.body().toUtf8())));
    }
    assertThat(store.meta().tenants().toMap())
        .as("seed %s, after %s", SEED, after)
        .isEqualTo(expected);
  }

  private static TenantUsage recount(List<Fact> facts, String tenant, String definition) {
    List<Fact> own = facts.stream().filter(fact -> owns(tenant, definition, fact)).toList();
    List<Fact> data = own.stream().filter(fact -> !fact.key().kind().equals("lease")).toList();
    return new TenantUsage(
        data.size(), data.stream().mapToLong(Fact::sizeBytes).sum(), own.size() - data.size());
  }

  private static boolean owns(String tenant, String definition, Fact fact) {
    String key = fact.key().toString();
    if (key.startsWith("stele-etcd/=")) {
      String etcdKey = EtcdKeys.decode(fact.key()).toUtf8();
      return definition.lines().anyMatch(line -> ("etcd " + etcdKey).startsWith(line));
    }
    if (key.startsWith("lease/stele-etcd/")) {
      return Leases.record(fact).holder().equals("etcd:" + tenant);
    }
    return key.replace("lease/member/", "lease/").split("/", -1)[1].equals(tenant);
  }

  private Path save(View view, boolean keepsLeases) {
    StoreMeta meta = view.meta();
    SnapshotHeader header =
        new SnapshotHeader(
            "c",
            meta.identity().orElseThrow().epoch(),
            meta.revision(),
            0,
            meta.featureLevel(),
            Instant.EPOCH,
            List.of(),
            "test",
            3,
            keepsLeases,
            Optional.empty());
    return Snapshots.write(
        folder.resolve("backup"),
        header,
        facts(view).stream().map(TenantUsagePropertyTest::portable));
  }

  private static SnapshotFact portable(Fact fact) {
    return new SnapshotFact(
        fact.key().toString(),
        BodyCodec.message(fact.key(), fact.body())
            .map(ByteString::toByteArray)
            .orElse(fact.body().unsafeArray()),
        fact.createRevision(),
        fact.modRevision(),
        fact.version(),
        fact.lease().map(lease -> new SnapshotLease(lease.name(), lease.token())),
        fact.by(),
        0);
  }
}
