// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EtcdCompact;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdOutcome;
import dev.stele.server.core.command.EtcdRefusal;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn.Compare.Relation;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The limits, feature level and compaction rules of the etcd commands. */
final class EtcdRulesTest {
  private static final Stamp STAMP = new Stamp(1, 0, 0);
  private static final Bytes EMPTY = Bytes.EMPTY;
  private static final Bytes ZERO = Bytes.wrap(new byte[1]);
  private static final EtcdStep GET = new EtcdStep.Range(ZERO, EMPTY, 0);
  private static final Put POLICY =
      nativePut(
          "kind/stele-etcd",
          KindPolicyCodec.encode(
              new KindPolicy(BodyType.BYTES, 9, 9, Optional.empty(), "", Optional.empty())));

  private final MapStateStore store = new MapStateStore();

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void levelRaiseWaitsUntilUserKindFreesReservedName() {
    form(3);
    assertThat(reason(txn(put("a", EMPTY)))).isEqualTo(Reason.UNKNOWN_KIND);
    assertThat(reason(EtcdTxn.ADVANCE)).isEqualTo(Reason.UNKNOWN_KIND);
    assertThat(reason(new EtcdCompact(0))).isEqualTo(Reason.UNKNOWN_KIND);
    succeed(new AcquireLease("stele-etcd/mine", "h", 1_000, EMPTY));
    assertThat(refusal(new RaiseFeatureLevel(4)).message()).contains("release your leases");
    succeed(new ReleaseLease(new LeaseRef("stele-etcd/mine", 1)));
    succeed(POLICY);
    succeed(nativePut("stele-etcd/=any name", EMPTY));
    assertThat(refusal(new RaiseFeatureLevel(4)).message()).contains("delete your facts");
    succeed(nativeDelete("stele-etcd/"));
    succeed(nativeDelete("kind/"));
    succeed(new RaiseFeatureLevel(4));
    assertThat(EtcdRevisions.compacted(store.meta())).isEqualTo(store.meta().revision());
    assertThat(refusal(POLICY).message()).contains("whose policy is fixed");
    assertThat(refusal(nativePut("stele-etcd/=any name", EMPTY)).message())
        .contains("does not encode an etcd key");
    succeed(nativePut("stele-etcd/=any!20name", EMPTY));
  }

  @Test
  void advancingRaisesTheRevisionOnlyWhileItCannotBeWatched() {
    form(4);
    assertThat(((EtcdOutcome) succeed(EtcdTxn.ADVANCE)).revision()).isEqualTo(1);
    assertThat(((EtcdOutcome) succeed(EtcdTxn.ADVANCE)).revision()).isEqualTo(1);
    succeed(new Compact(1));
    assertThat(((EtcdOutcome) succeed(EtcdTxn.ADVANCE)).revision()).isEqualTo(2);
    assertThat(EtcdRevisions.compacted(store.meta())).isEqualTo(2);
  }

  @Test
  void anEtcdCompactionLeavesTheFloorAndChangesTheHash() {
    form(4);
    fill(5, i -> put("k" + i, EMPTY));
    succeed(txn(put("a", EMPTY)));
    succeed(txn(put("a", EMPTY)));
    long hash = store.meta().stateHash();
    assertThat(why(new EtcdCompact(4))).isEqualTo(EtcdRefusal.FUTURE_REVISION);
    assertThat(succeed(new EtcdCompact(2))).isEqualTo(new EtcdCompact.Marked(3));
    assertThat(store.meta().floor()).isZero();
    assertThat(store.meta().stateHash()).isNotEqualTo(hash);
    assertThat(why(new EtcdCompact(2))).isEqualTo(EtcdRefusal.COMPACTED);
    assertThat(why(txn(new EtcdStep.Range(ZERO, EMPTY, 1)))).isEqualTo(EtcdRefusal.COMPACTED);
    succeed(txn(new EtcdStep.Range(ZERO, EMPTY, 2)));
  }

  @Test
  void requestsAndKeysAreLimitedInSize() {
    form(4);
    succeed(txn(put("k".repeat(4_095), EMPTY)));
    assertThat(why(txn(put("k".repeat(4_096), EMPTY)))).isEqualTo(EtcdRefusal.REQUEST_TOO_LARGE);
    EtcdTxn largest = txn(put("k", zeros(Limits.ETCD_REQUEST_MAX_BYTES - 1)));
    succeed(largest);
    assertThat(EntryCodec.encode(STAMP, List.of(largest)).length)
        .isLessThan(largest.maxEntryBytes());
    assertThat(why(txn(put("k", zeros(Limits.ETCD_REQUEST_MAX_BYTES)))))
        .isEqualTo(EtcdRefusal.REQUEST_TOO_LARGE);
  }

  @Test
  void level5RaisesTheLimitsOfTheLogToTheirCeilings() {
    form(5);
    int share = Limits.ETCD_REQUEST_CEILING_BYTES / 4_096;
    EtcdTxn largest = steps(0, 4_096, i -> put("k" + (1_000 + i), zeros(share - 5)));
    succeed(largest);
    assertThat(EntryCodec.encode(STAMP, List.of(largest)).length)
        .isLessThan(largest.maxEntryBytes());
    succeed(txn(put("k", zeros(Limits.ETCD_REQUEST_CEILING_BYTES - 1))));

    assertThat(why(times(4_097, GET))).isEqualTo(EtcdRefusal.TOO_MANY_OPERATIONS);
    assertThat(why(txn(put("k", zeros(Limits.ETCD_REQUEST_CEILING_BYTES)))))
        .isEqualTo(EtcdRefusal.REQUEST_TOO_LARGE);
  }

  @Test
  void transactionsAreLimitedInWidthDepthAndTotal() {
    form(4);
    succeed(times(128, GET));
    assertThat(why(times(129, GET))).isEqualTo(EtcdRefusal.TOO_MANY_OPERATIONS);
    succeed(txn(times(127, GET)));
    assertThat(why(txn(times(128, GET)))).isEqualTo(EtcdRefusal.TOO_MANY_OPERATIONS);
    succeed(times(64, times(63, GET)));
    assertThat(why(times(64, times(64, GET)))).isEqualTo(EtcdRefusal.TOO_MANY_OPERATIONS);
    EtcdTxn deepest = txn(GET);
    for (int depth = 1; depth < Limits.ETCD_TXN_MAX_DEPTH; depth++) {
      deepest = txn(deepest);
    }
    succeed(deepest);
    assertThat(EntryCodec.decode(EntryCodec.encode(STAMP, List.of(deepest))).commands())
        .containsExactly(deepest);
    EtcdTxn tooDeep = txn(deepest);
    assertThat(why(tooDeep)).isEqualTo(EtcdRefusal.TOO_MANY_OPERATIONS);
    assertThatIllegalArgumentException().isThrownBy(() -> new EntryCodec.Prepared(tooDeep).bytes());
  }

  @Test
  void malformedTransactionsAreRefusedWhicheverBranchRuns() {
    form(4);
    EtcdStep a = put("a", EMPTY);
    EtcdStep all = new EtcdStep.Delete(ZERO, ZERO, false);
    assertThat(why(orElse(put("", EMPTY)))).isEqualTo(EtcdRefusal.EMPTY_KEY);
    assertThat(why(orElse(new EtcdStep.Put(ZERO, ZERO, 0, true, false, false))))
        .isEqualTo(EtcdRefusal.VALUE_PROVIDED);
    assertThat(why(orElse(new EtcdStep.Put(ZERO, ZERO, 1, false, true, false))))
        .isEqualTo(EtcdRefusal.LEASE_PROVIDED);
    for (EtcdTxn twice :
        List.of(orElse(a, a), txn(a, all), txn(all, a), txn(txn(a), orElse(all)))) {
      assertThat(why(twice)).isEqualTo(EtcdRefusal.DUPLICATE_KEY);
    }
    succeed(txn(all, all));
    succeed(txn(new EtcdTxn(List.of(), List.of(a), List.of(a))));
  }

  @Test
  void comparedAndKeptBytesAreLimited() {
    form(4);
    Bytes value = zeros((1 << 20) - "stele-etcd/=k0".length());
    IntStream.range(0, 9).forEach(i -> succeed(txn(put("k" + i, value))));
    EtcdCompare compare =
        new EtcdCompare(
            Bytes.utf8("k0"), EMPTY, EtcdCompare.Target.VERSION, Relation.EQUAL, 1, EMPTY);
    succeed(new EtcdTxn(Collections.nCopies(64, compare), List.of(), List.of()));
    assertThat(reason(new EtcdTxn(Collections.nCopies(65, compare), List.of(GET), List.of())))
        .isEqualTo(Reason.LIMIT_REACHED);
    IntFunction<EtcdStep> keep =
        i -> new EtcdStep.Put(Bytes.utf8("k" + i), EMPTY, 0, true, false, false);
    succeed(steps(0, 8, keep));
    assertThat(reason(steps(0, 9, keep))).isEqualTo(Reason.LIMIT_REACHED);
  }

  @Test
  @Tag("integration")
  void aDeleteIsLimitedInTheBytesOfItsKeys() {
    form(4);
    int most = (int) (Limits.ETCD_DELETE_MAX_KEY_BYTES / Limits.ETCD_KEY_MAX_BYTES);
    fill(most + 1, i -> new EtcdStep.Put(longKey(i), EMPTY, 0, false, false, false));
    assertThat(reason(txn(new EtcdStep.Delete(ZERO, ZERO, false)))).isEqualTo(Reason.LIMIT_REACHED);
    assertThat(reason(nativeDelete("stele-etcd/"))).isEqualTo(Reason.LIMIT_REACHED);
    assertThat(((EtcdOutcome) succeed(txn(new EtcdStep.Delete(longKey(1), ZERO, false)))).changes())
        .isEqualTo(most);
  }

  @Test
  void aLeaseTakesFewerLongKeys() {
    form(4);
    succeed(new AcquireLease("stele-etcd/0000000000000007", "h", 1_000, EMPTY));
    IntFunction<EtcdStep> bound = i -> new EtcdStep.Put(longKey(i), EMPTY, 7, false, false, false);
    int most = (int) (Limits.LEASE_REWRITE_BYTES / Limits.ETCD_KEY_MAX_BYTES);
    fill(most, bound);
    assertThat(reason(txn(bound.apply(most)))).isEqualTo(Reason.LIMIT_REACHED);
    succeed(txn(bound.apply(0)));
    succeed(txn(new EtcdStep.Put(Bytes.utf8("short"), EMPTY, 7, false, false, false)));
  }

  private static Bytes longKey(int i) {
    return Bytes.utf8((100_000 + i) + "k".repeat(4_089));
  }

  private static Bytes zeros(int length) {
    return Bytes.wrap(new byte[length]);
  }

  private static EtcdStep put(String key, Bytes value) {
    return new EtcdStep.Put(Bytes.utf8(key), value, 0, false, false, false);
  }

  private static EtcdTxn txn(EtcdStep... steps) {
    return new EtcdTxn(List.of(), List.of(steps), List.of());
  }

  private static EtcdTxn orElse(EtcdStep... steps) {
    return new EtcdTxn(List.of(), List.of(), List.of(steps));
  }

  private static EtcdTxn times(int count, EtcdStep step) {
    return steps(0, count, i -> step);
  }

  private static EtcdTxn steps(int from, int to, IntFunction<EtcdStep> step) {
    return new EtcdTxn(List.of(), IntStream.range(from, to).mapToObj(step).toList(), List.of());
  }

  private static Put nativePut(String key, Bytes body) {
    return new Put(Key.of(key), body, Expect.ANYTHING, Optional.empty(), List.of());
  }

  private static Delete nativeDelete(String prefix) {
    return new Delete(KeyRange.prefix(Bytes.utf8(prefix)), OptionalLong.empty(), List.of());
  }

  private void form(int level) {
    succeed(new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>()));
  }

  private void fill(int count, IntFunction<EtcdStep> step) {
    for (int from = 0; from < count; from += Limits.TXN_MAX_OPERATIONS) {
      succeed(steps(from, Math.min(count, from + Limits.TXN_MAX_OPERATIONS), step));
    }
  }

  private Result succeed(Command command) {
    EntryApplier.Decided decided = EntryApplier.decide(store.latest(), STAMP, List.of(command));
    assertThat(decided.results().get(0)).isNotInstanceOf(Refusal.class);
    store.commit(new LogPosition(1, store.applied().index() + 1), decided.effects());
    return decided.results().get(0);
  }

  private Refusal refusal(Command command) {
    EntryApplier.Decided decided = EntryApplier.decide(store.latest(), STAMP, List.of(command));
    assertThat(decided.effects().meta()).isEqualTo(store.meta());
    return (Refusal) decided.results().get(0);
  }

  private Reason reason(Command command) {
    return refusal(command).reason();
  }

  private EtcdRefusal why(Command command) {
    return EtcdRefusal.of(refusal(command)).orElseThrow();
  }
}
