// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.WorstCaseStore.CLAIMS;
import static dev.stele.server.storage.WorstCaseStore.MANY;

import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClientWrite;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EtcdCompact;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.kind.PoolRange;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Limits;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A generator for each command type, aimed at the expensive parts of a {@link WorstCaseStore}. */
final class WorstCaseCommands {
  private final Map<Class<?>, Supplier<Command>> generators = new LinkedHashMap<>();
  private final WorstCaseStore state;
  private final Random random;
  private long sequence = Limits.SESSION_WINDOW;

  WorstCaseCommands(WorstCaseStore state, Random random) {
    this.state = state;
    this.random = random;
    generators.put(Put.class, this::put);
    generators.put(Delete.class, () -> new Delete(range(), OptionalLong.empty(), List.of()));
    generators.put(Txn.class, this::txn);
    generators.put(EtcdTxn.class, () -> etcdTxn(1));
    generators.put(EtcdCompact.class, () -> new EtcdCompact(state.drained));
    generators.put(IdempotentWrite.class, this::once);
    generators.put(CallerCommand.class, () -> WorstCaseStore.asStore(write()));
    addLeasesAndMembers();
    addClaimsAndCluster();
  }

  private void addLeasesAndMembers() {
    generators.put(
        AcquireLease.class,
        () -> new AcquireLease(name(), "h".repeat(256), 1_000, Bytes.wrap(new byte[1024])));
    generators.put(ReleaseLease.class, () -> new ReleaseLease(state.lease));
    generators.put(ExpireLease.class, () -> new ExpireLease(1, state.lease));
    generators.put(HandOverLease.class, () -> new HandOverLease(state.lease, "h".repeat(256)));
    generators.put(
        CheckpointLease.class,
        () -> new CheckpointLease(1, state.lease, OptionalLong.of(random.nextInt(60_000))));
    generators.put(RegisterMember.class, this::register);
    generators.put(
        UpdateMember.class,
        () ->
            new UpdateMember(
                state.member,
                Optional.of(MemberRecord.Health.DEGRADED),
                Optional.empty(),
                Optional.empty()));
    generators.put(DeregisterMember.class, () -> new DeregisterMember(state.member));
  }

  private void addClaimsAndCluster() {
    generators.put(NextClaim.class, () -> new NextClaim("p", state.lease));
    generators.put(TakeOverClaim.class, () -> new TakeOverClaim(claim(CLAIMS), 0, state.lease));
    generators.put(DrainClaim.class, () -> new DrainClaim(claim(0), OptionalLong.empty(), 500));
    generators.put(EndDrain.class, () -> new EndDrain(1, Key.of("claim/p/0"), state.drained));
    generators.put(ReleaseClaim.class, () -> new ReleaseClaim(claim(0), 1, state.lease, false));
    generators.put(Compact.class, () -> new Compact(state.drained));
    generators.put(RaiseFeatureLevel.class, () -> new RaiseFeatureLevel(Limits.FEATURE_LEVEL_MAX));
    generators.put(
        FormCluster.class, () -> new FormCluster(new ClusterIdentity("d", 0), 1, new TreeMap<>()));
    generators.put(
        ExpireSessions.class,
        () ->
            new ExpireSessions(
                IntStream.range(0, WorstCaseStore.SESSIONS)
                    .mapToObj(i -> new SessionId(1, i))
                    .toList()));
  }

  Map<Class<?>, Supplier<Command>> generators() {
    return generators;
  }

  Command any() {
    return pick(List.copyOf(generators.values())).get();
  }

  private Command write() {
    return generators.get(pick(List.of(Put.class, Delete.class, Txn.class))).get();
  }

  /** Acknowledges all earlier replies of a full session, or opens a new one. */
  private Command once() {
    SessionId id = new SessionId(1, random.nextInt(2 * WorstCaseStore.SESSIONS));
    sequence++;
    return new IdempotentWrite(
        new SessionTag(id, sequence, sequence, WorstCaseStore.NOW_MILLIS), (ClientWrite) write());
  }

  private Command put() {
    return switch (random.nextInt(6)) {
      case 0 -> state.bound(key().toString(), Bytes.EMPTY);
      case 1 -> new Put(key(), Bytes.EMPTY, new Expect.Absent(), Optional.empty(), List.of());
      case 2 ->
          WorstCaseStore.put("pool/orphan", WorstCaseStore.pool(new PoolRange.NumberRange(0, 9)));
      case 3 -> WorstCaseStore.put(claim(CLAIMS).toString(), WorstCaseStore.idleClaim());
      default -> WorstCaseStore.put(key().toString(), Bytes.EMPTY);
    };
  }

  private Command txn() {
    List<Compare> compares =
        Stream.generate(() -> new Compare(key(), Compare.Relation.GREATER, new Compare.Version(-1)))
            .limit(random.nextInt(4))
            .toList();
    List<Operation> then = Stream.generate(this::operation).limit(1 + random.nextInt(4)).toList();
    return new Txn(compares, then, List.of(), List.of(state.lease));
  }

  private Operation operation() {
    return switch (random.nextInt(4)) {
      case 0 -> new Operation.PutFact(key(), Bytes.EMPTY, Optional.of(state.lease));
      case 1 -> new Operation.DeleteFacts(range());
      case 2 -> new Operation.GetFact(key());
      default -> new Operation.ListFacts(range(), pick(List.of(1, 1_000)), true);
    };
  }

  private EtcdTxn etcdTxn(int depth) {
    List<EtcdCompare> compares =
        Stream.generate(this::etcdCompare).limit(random.nextInt(3)).toList();
    List<EtcdStep> then =
        Stream.generate(() -> etcdStep(depth)).limit(1 + random.nextInt(2)).toList();
    return new EtcdTxn(compares, then, List.of());
  }

  private EtcdCompare etcdCompare() {
    return new EtcdCompare(
        etcdKey(),
        etcdEnd(),
        EtcdCompare.Target.VERSION,
        Compare.Relation.GREATER,
        -1,
        Bytes.EMPTY);
  }

  private EtcdStep etcdStep(int depth) {
    return switch (random.nextInt(depth < 3 ? 5 : 4)) {
      case 0 -> new EtcdStep.Put(etcdKey(), Bytes.EMPTY, EtcdKeys.NO_LEASE, true, false, false);
      case 1 ->
          new EtcdStep.Put(etcdKey(), Bytes.EMPTY, WorstCaseStore.ETCD_LEASE, false, false, false);
      case 2 -> new EtcdStep.Delete(etcdKey(), etcdEnd(), false);
      case 3 -> new EtcdStep.Range(etcdKey(), etcdEnd(), 0);
      default -> etcdTxn(depth + 1);
    };
  }

  private Bytes etcdKey() {
    String prefix = pick(List.of("tiny/", "dead/", "huge/", WorstCaseStore.ETCD_LONG));
    int keys = prefix.equals("huge/") ? WorstCaseStore.ETCD_HUGE_KEYS : WorstCaseStore.ETCD_KEYS;
    return Bytes.utf8(prefix + random.nextInt(keys));
  }

  private Bytes etcdEnd() {
    return random.nextInt(4) == 0 ? Bytes.wrap(new byte[1]) : Bytes.EMPTY;
  }

  private Command register() {
    String name = random.nextInt(8) == 0 ? "m" : name();
    List<RegisterMember.Endpoint> endpoints =
        IntStream.range(0, Limits.REGISTRATION_MAX_ENDPOINTS)
            .mapToObj(i -> new RegisterMember.Endpoint(Key.of("endpoint/" + name + i), Bytes.EMPTY))
            .toList();
    return new RegisterMember(name, WorstCaseStore.member(0), 1_000, endpoints);
  }

  private KeyRange range() {
    return random.nextInt(4) == 0
        ? KeyRange.single(key())
        : KeyRange.prefix(Bytes.utf8(pick(WorstCaseStore.PREFIXES)));
  }

  private Key key() {
    String prefix = pick(WorstCaseStore.PREFIXES);
    return Key.of(
        prefix + random.nextInt(prefix.contains("huge") ? WorstCaseStore.HUGE_FACTS : MANY));
  }

  private Key claim(int first) {
    return Key.of("claim/p/" + (first + random.nextInt(CLAIMS)));
  }

  private String name() {
    return "n" + random.nextInt(1_000_000);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
