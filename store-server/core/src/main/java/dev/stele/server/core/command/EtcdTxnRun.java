// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.View;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Decides one {@link EtcdTxn}. */
final class EtcdTxnRun {
  /** The state before the transaction. */
  private final View before;

  private final ChangeSet changeSet;

  /** The first refusal, which ends the run. */
  private @Nullable Refusal refusal;

  /**
   * The first range step with a bad revision. As in etcd, the refusal of a put takes precedence.
   */
  private @Nullable Refusal unreadable;

  /** Outside a transaction, etcd checks the lease of a put before its key. */
  private boolean checksLeaseFirst;

  private long comparedBytes;
  private long keptBytes;

  EtcdTxnRun(View before) {
    this.before = before;
    changeSet = new ChangeSet(before);
  }

  Decision advance() {
    Optional<Refusal> early = EtcdRefusal.ofLevel(before.meta());
    if (early.isPresent()) {
      return changeSet.refused(early.get());
    }
    Position start = changeSet.nextPosition();
    if (!EtcdRevisions.isServable(before.meta())) {
      changeSet.set(EtcdKeys.MARKER, Bytes.EMPTY, Optional.empty());
    }
    return changeSet.done(outcome(start, true, List.of()));
  }

  Decision decide(EtcdTxn txn) {
    Optional<Refusal> early =
        EtcdRefusal.ofLevel(before.meta()).or(() -> txn.violation(EtcdLimits.inLog(before.meta())));
    if (early.isPresent()) {
      return changeSet.refused(early.get());
    }
    checksLeaseFirst = txn.compares().isEmpty() && txn.then().size() == 1 && txn.orElse().isEmpty();
    EtcdOutcome outcome = run(txn);
    Refusal first = refusal != null ? refusal : unreadable;
    return first != null ? changeSet.refused(first) : changeSet.done(outcome);
  }

  private EtcdOutcome run(EtcdStep step) {
    Position start = changeSet.nextPosition();
    switch (step) {
      case EtcdTxn txn -> {
        return runBranch(txn, start);
      }
      case EtcdStep.Put put -> refusal = put(put).orElse(null);
      case EtcdStep.Delete delete ->
          refusal = changeSet.delete(delete.range(), "key").refusal().orElse(null);
      case EtcdStep.Range range -> {
        if (unreadable == null) {
          unreadable = EtcdRefusal.ofRead(before.meta(), range.revision()).orElse(null);
        }
      }
    }
    return outcome(start, true, List.of());
  }

  private EtcdOutcome runBranch(EtcdTxn txn, Position start) {
    boolean holds = true;
    for (int i = 0; holds && i < txn.compares().size(); i++) {
      holds = holds(txn.compares().get(i));
    }
    List<EtcdStep> branch = holds ? txn.then() : txn.orElse();
    if (branch.size() == 1 && refusal == null) {
      return outcome(start, holds, List.of(run(branch.get(0))));
    }
    List<EtcdOutcome> steps = new ArrayList<>(branch.size());
    for (int i = 0; i < branch.size() && refusal == null; i++) {
      steps.add(run(branch.get(i)));
    }
    return outcome(start, holds, steps);
  }

  private EtcdOutcome outcome(Position start, boolean succeeded, List<EtcdOutcome> steps) {
    int changes = changeSet.nextPosition().index() - start.index();
    return new EtcdOutcome(start, changes, succeeded, steps);
  }

  private boolean holds(EtcdCompare compare) {
    KeyRange range = compare.range();
    Comparison comparison = new Comparison(compare);
    if (range.isSingle()) {
      before.row(Key.trusted(range.from())).ifPresent(comparison::visit);
    } else {
      before.scanFacts(range, comparison);
    }
    return comparison.holds;
  }

  private Optional<Refusal> put(EtcdStep.Put put) {
    Key key = EtcdKeys.encode(put.key());
    Optional<LeaseRef> lease = lease(put.lease());
    boolean lacksLease = put.lease() != EtcdKeys.NO_LEASE && lease.isEmpty();
    Bytes value = put.value();
    if ((put.ignoreValue() || put.ignoreLease()) && !(lacksLease && checksLeaseFirst)) {
      Optional<Fact> current = before.fact(key);
      if (current.isEmpty()) {
        return Optional.of(EtcdRefusal.KEY_NOT_FOUND.refusal("key", key + " does not exist"));
      }
      lease = put.ignoreLease() ? current.get().lease() : lease;
      value = put.ignoreValue() ? current.get().body() : value;
      keptBytes += put.ignoreValue() ? value.length() : 0;
    }
    if (lacksLease) {
      String name = EtcdKeys.leaseName(put.lease());
      return Optional.of(
          EtcdRefusal.LEASE_NOT_FOUND.refusal("lease", "lease " + name + " does not exist"));
    }
    return keptBytes > Limits.ETCD_TXN_MAX_KEPT_BYTES
        ? Optional.of(overLimit("the puts with ignore_value keep", Limits.ETCD_TXN_MAX_KEPT_BYTES))
        : changeSet.putEtcd(key, value, lease);
  }

  private Optional<LeaseRef> lease(long id) {
    if (id == EtcdKeys.NO_LEASE) {
      return Optional.empty();
    }
    String name = EtcdKeys.leaseName(id);
    return before.fact(Leases.key(name)).map(held -> new LeaseRef(name, held.modRevision()));
  }

  private static Refusal overLimit(String what, long limit) {
    return Refusal.of(
        Reason.LIMIT_REACHED, "", what + " more than " + limit + " bytes: split the transaction");
  }

  /** Evaluates one compare on the rows of its range, up to the first key for which it fails. */
  private final class Comparison implements View.RowVisitor {
    private final EtcdCompare compare;
    private boolean holds;

    Comparison(EtcdCompare compare) {
      this.compare = compare;
      holds = compare.holdsForNothing();
    }

    @Override
    public boolean visit(Row row) {
      if (!(row instanceof Fact fact)) {
        return true;
      }
      changeSet.loaded(fact.sizeBytes());
      comparedBytes += fact.sizeBytes();
      if (comparedBytes > Limits.TXN_MAX_LOADED_BYTES) {
        refusal = overLimit("the compares read", Limits.TXN_MAX_LOADED_BYTES);
      }
      holds = refusal == null && compare.holdsFor(fact);
      return holds;
    }
  }
}
