// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class FeatureLevelTest {
  private static final Put FENCED =
      new Put(
          Key.of("desired/web"),
          Bytes.utf8("b"),
          Expect.ANYTHING,
          Optional.empty(),
          List.of(new LeaseRef("boss", 99)));

  private final MapStateStore store = new MapStateStore();
  private long index;

  @AfterEach
  void close() {
    store.close();
  }

  private void form(int level) {
    decide(new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>()));
  }

  private List<Result> decide(Command... commands) {
    EntryApplier.Decided decided =
        EntryApplier.decide(store.latest(), new Stamp(1, 0, 0), List.of(commands));
    store.commit(new LogPosition(1, index++), decided.effects());
    return decided.results();
  }

  @Test
  void levelRisesOneStepAtATimeAndNeverDrops() {
    form(1);
    assertThat(decide(new RaiseFeatureLevel(2))).containsExactly(new RaiseFeatureLevel.Raised(2));
    assertThat(store.meta().featureLevel()).isEqualTo(2);
    assertThat(decide(new RaiseFeatureLevel(2)))
        .as("asked again")
        .containsExactly(new RaiseFeatureLevel.Raised(2));
    for (int wrong : new int[] {-1, 0, 1, 4}) {
      Refusal refusal = (Refusal) decide(new RaiseFeatureLevel(wrong)).get(0);
      assertThat(refusal.reason()).isEqualTo(Reason.INVALID_FIELD);
      assertThat(refusal.field()).isEqualTo("to");
      assertThat(refusal.message()).contains("the store stands at 2");
    }
    assertThat(store.meta().featureLevel()).isEqualTo(2);
  }

  @Test
  void aRaiseChangesTheStateButNeitherFactsNorTheRevision() {
    form(1);
    long hash = store.meta().stateHash();
    decide(new RaiseFeatureLevel(2));
    assertThat(store.meta().stateHash()).isNotEqualTo(hash);
    assertThat(store.meta().revision()).isZero();
  }

  @Test
  void aPlainPutUnbindsAFactOnlyBelowLevelNine() {
    form(8);
    decide(new AcquireLease("boss", "a", 10_000, Bytes.EMPTY));
    Key key = Key.of("desired/web");
    Put bind =
        new Put(key, Bytes.EMPTY, Expect.ANYTHING, Optional.of(new LeaseRef("boss", 1)), List.of());
    Put plain = new Put(key, Bytes.EMPTY, Expect.ANYTHING, Optional.empty(), List.of());
    Put unbind = new Put(key, Bytes.EMPTY, Expect.ANYTHING, Optional.empty(), List.of(), true);
    assertThat(decide(bind, plain)).allMatch(Put.Written.class::isInstance);
    assertThat(store.latest().fact(key).orElseThrow().lease()).isEmpty();

    Refusal refusal = (Refusal) decide(bind, new RaiseFeatureLevel(9), plain).getLast();
    assertThat(refusal.message()).startsWith("desired/web is bound to the lease boss");
    assertThat(refusal.details()).containsEntry("cause", "FACT_BOUND");
    assertThat(store.latest().fact(key).orElseThrow().lease()).isPresent();

    assertThat(decide(unbind, plain)).allMatch(Put.Written.class::isInstance);
    assertThat(store.latest().leaseState("boss").boundFacts()).isZero();
  }

  /** A new level applies from the next command on, even within an entry. */
  @Test
  void fencedErrorNamesHolderFromLevelTwo() {
    form(1);
    List<Result> results =
        decide(
            new AcquireLease("boss", "b", 10_000, Bytes.EMPTY),
            FENCED,
            new RaiseFeatureLevel(2),
            FENCED);
    Refusal before = (Refusal) results.get(1);
    Refusal after = (Refusal) results.get(3);
    assertThat(before.reason()).isEqualTo(Reason.FENCED);
    assertThat(before.message()).endsWith("its token is 1");
    assertThat(before.details()).isEmpty();
    assertThat(after.reason()).isEqualTo(Reason.FENCED);
    assertThat(after.message()).endsWith("b holds it with token 1");
    assertThat(after.details()).isEqualTo(Map.of(Refusal.HOLDER, "b", Refusal.TOKEN, "1"));
  }

  /**
   * Shows why such a change needs a level: without one, nodes of two releases would have different
   * states for ever.
   */
  @Test
  void cachedSessionReplyIsPartOfState() {
    form(1);
    decide(new AcquireLease("boss", "b", 10_000, Bytes.EMPTY));
    long contentBefore = store.meta().contentHash();
    decide(new IdempotentWrite(new SessionTag(new SessionId(1, 2), 1, 1, 0), FENCED));
    long atLevelOne = store.meta().contentHash() - contentBefore;
    decide(new RaiseFeatureLevel(2));
    long raised = store.meta().contentHash();
    decide(new IdempotentWrite(new SessionTag(new SessionId(1, 3), 1, 1, 0), FENCED));
    assertThat(store.meta().sessions().bytes()).isPositive();
    assertThat(store.meta().contentHash() - raised).isNotEqualTo(atLevelOne);
  }
}
