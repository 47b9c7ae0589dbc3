// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClaimCommands.ClaimChanged;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Command.Deferred;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.kind.ClaimCodec;
import dev.stele.server.core.kind.ClaimRecord;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.kind.PoolCodec;
import dev.stele.server.core.kind.PoolRange;
import dev.stele.server.core.kind.PoolRecord;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Fills a store with what makes commands expensive: tiny, huge, deleted and lease-bound facts. */
public final class WorstCaseStore {
  /** Facts under each of the prefixes of many facts. */
  public static final int MANY = 3_000;

  public static final List<String> PREFIXES =
      List.of(
          "blob/tiny/",
          "blob/long/",
          "blob/huge/",
          "blob/bound/",
          "blob/dead/",
          "blob/gone/",
          "blob/");

  static final Stamp STAMP = new Stamp(1, 0, 0);
  static final int HUGE_FACTS = 8;
  static final int ETCD_KEYS = 200;
  static final int ETCD_HUGE_KEYS = 2;
  static final long ETCD_LEASE = 7;
  static final String ETCD_LONG = "long/" + "k".repeat(4_080);
  static final int CLAIMS = 300;
  static final int SESSIONS = 12;
  static final long NOW_MILLIS = 2 * Limits.SESSION_TTL_MILLIS;

  private final StateStore store;

  /** Has {@link #MANY} facts, some members and the first {@link #CLAIMS} claims of pool p. */
  final LeaseRef lease;

  /** Of the member m, whose body is huge. */
  final LeaseRef member;

  /** Since when claim/p/0 is draining. */
  final long drained;

  public WorstCaseStore(StateStore store) {
    this.store = store;
    Map<String, KindPolicy> kinds =
        Map.of("blob", policy(BodyType.BYTES), "member", policy(BodyType.BUILT_IN));
    apply(
        new FormCluster(
            new ClusterIdentity("c", 0), Limits.FEATURE_LEVEL_MAX, new TreeMap<>(kinds)));
    each(MANY, i -> put("blob/gone/" + i, Bytes.EMPTY));
    apply(Writer.deletePrefix("blob/gone/"));
    apply(new Compact(store.meta().revision()));
    each(MANY, i -> put("blob/dead/" + i, Bytes.EMPTY));
    apply(Writer.deletePrefix("blob/dead/"));
    each(MANY, i -> put("blob/tiny/" + i, Bytes.EMPTY));
    each(MANY / 3, i -> put("blob/long/" + "k".repeat(460) + i, Bytes.EMPTY));
    each(HUGE_FACTS, i -> put("blob/huge/" + i, Bytes.wrap(new byte[Limits.BODY_MAX_BYTES])));
    apply(new AcquireLease("fat", "holder", 60_000, Bytes.EMPTY));
    lease = new LeaseRef("fat", store.meta().revision());
    each(100, i -> bound("member/b" + i, MemberCodec.encode(member(10_000))));
    each(MANY, i -> bound("blob/bound/" + i, Bytes.EMPTY));
    apply(put("pool/p", pool(new PoolRange.NumberRange(0, 10_000))));
    each(CLAIMS, i -> new NextClaim("p", lease));
    Result drain = apply(new DrainClaim(Key.of("claim/p/0"), OptionalLong.empty(), 1_000));
    drained = ((ClaimChanged) drain).revision();
    each(MANY / 3, i -> put("claim/orphan/" + i, idleClaim()));
    apply(new RegisterMember("m", member(250_000), 60_000, List.of()));
    member = new LeaseRef("member/m", store.meta().revision());
    fillEtcd();
    fillSessions();
  }

  private void fillEtcd() {
    apply(new AcquireLease(EtcdKeys.leaseName(ETCD_LEASE), "etcd", 60_000, Bytes.EMPTY));
    each(ETCD_KEYS, i -> etcdPut("tiny/" + i, 0, EtcdKeys.NO_LEASE));
    each(ETCD_KEYS, i -> etcdPut(ETCD_LONG + i, 0, ETCD_LEASE));
    each(ETCD_KEYS, i -> etcdPut("dead/" + i, 0, EtcdKeys.NO_LEASE));
    apply(EtcdTxn.of(new EtcdStep.Delete(Bytes.utf8("dead/"), Bytes.utf8("dead0"), false)));
    each(ETCD_HUGE_KEYS, i -> etcdPut("huge/" + i, Limits.ETCD_REQUEST_MAX_BYTES - 6, 0));
  }

  private static Command etcdPut(String key, int valueBytes, long lease) {
    Bytes value = Bytes.wrap(new byte[valueBytes]);
    return EtcdTxn.of(new EtcdStep.Put(Bytes.utf8(key), value, lease, false, false, false));
  }

  /** Full sessions with long replies, all of which have expired. */
  private void fillSessions() {
    apply(put("blob/reply", Bytes.wrap(new byte[3_000])));
    Txn read =
        new Txn(
            List.of(),
            List.of(new Txn.Operation.GetFact(Key.of("blob/reply"))),
            List.of(),
            List.of());
    each(
        SESSIONS * (Limits.SESSION_WINDOW - 1),
        i ->
            new IdempotentWrite(
                new SessionTag(new SessionId(1, i % SESSIONS), 1 + i / SESSIONS, 1, 0), read));
    commit(EntryEffects.none(store.meta().withStoreTimeMillis(NOW_MILLIS)));
  }

  static Put put(String key, Bytes body) {
    return new Put(Key.of(key), body, Expect.ANYTHING, Optional.empty(), List.of());
  }

  Put bound(String key, Bytes body) {
    return new Put(Key.of(key), body, Expect.ANYTHING, Optional.of(lease), List.of());
  }

  static MemberRecord member(int labelBytes) {
    return new MemberRecord(
        "h:1",
        0,
        new TreeMap<>(),
        MemberRecord.Health.HEALTHY,
        new TreeMap<>(Map.of("label", "x".repeat(labelBytes))));
  }

  static Bytes pool(PoolRange range) {
    return PoolCodec.encode(new PoolRecord(PoolRecord.Loss.IDLE, 0, 0, range));
  }

  static Bytes idleClaim() {
    return ClaimCodec.encode(new ClaimRecord("", 0, ClaimRecord.State.IDLE));
  }

  static Command asStore(Command command) {
    return new CallerCommand(Principal.STORE, command);
  }

  static KindPolicy policy(BodyType type) {
    return new KindPolicy(
        type, Limits.BODY_MAX_BYTES, 10_000_000, Optional.empty(), "", Optional.empty());
  }

  /** The heap that the result of {@code work} keeps alive. */
  public static long heapRetainedBy(Supplier<Object> work) {
    long before = liveHeapBytes();
    Object result = work.get();
    try {
      return liveHeapBytes() - before;
    } finally {
      Reference.reachabilityFence(result);
    }
  }

  /** Exact with the serial collector that the tests run on. */
  private static long liveHeapBytes() {
    ManagementFactory.getMemoryMXBean().gc();
    return ManagementFactory.getMemoryPoolMXBeans().stream()
        .filter(pool -> pool.getCollectionUsage() != null)
        .mapToLong(pool -> pool.getCollectionUsage().getUsed())
        .sum();
  }

  private void each(int count, IntFunction<Command> command) {
    List<Command> all = IntStream.range(0, count).mapToObj(command).toList();
    for (int from = 0; from < count; from += 200) {
      apply(all.subList(from, Math.min(count, from + 200)));
    }
  }

  private Result apply(Command command) {
    return apply(List.of(command)).get(0);
  }

  private List<Result> apply(List<Command> commands) {
    EntryApplier.Decided decided = EntryApplier.decide(store.latest(), STAMP, commands);
    assertThat(decided.results()).noneMatch(r -> r instanceof Refusal || r instanceof Deferred);
    commit(decided.effects());
    return decided.results();
  }

  private void commit(EntryEffects effects) {
    store.commit(new LogPosition(1, store.applied().index() + 1), effects);
  }
}
