// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Footprint.DeleteStep;
import dev.stele.server.core.model.Footprint.PutStep;
import dev.stele.server.core.model.Footprint.Step;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A transaction with etcd's semantics; also a standalone Put or DeleteRange. All compares,
 * including nested ones, see the state before the transaction. Steps see the steps before them, and
 * all changes share one revision. The result is an {@link EtcdOutcome} or a {@link Refusal}.
 *
 * <p>It is not a {@link ClientWrite}, because etcd's protocol has no sessions.
 */
public record EtcdTxn(List<EtcdCompare> compares, List<EtcdStep> then, List<EtcdStep> orElse)
    implements Command, EtcdStep {
  private static final long KEPT_VALUE_BYTES = 1 << 20;

  /**
   * The empty transaction, which needs no permission. In the log it raises the revision by one,
   * unless that {@link EtcdRevisions#isServable is servable} already.
   */
  public static final EtcdTxn ADVANCE = new EtcdTxn(List.of(), List.of(), List.of());

  public EtcdTxn {
    compares = List.copyOf(compares);
    then = List.copyOf(then);
    orElse = List.copyOf(orElse);
  }

  /** The transaction that only runs {@code step}. */
  public static EtcdTxn of(EtcdStep step) {
    return new EtcdTxn(List.of(), List.of(step), List.of());
  }

  /** Why this is refused on any state. Check it before proposing the transaction. */
  public Optional<Refusal> violation(EtcdLimits limits) {
    return EtcdTxnCheck.violation(this, limits);
  }

  /** Whether no branch puts or deletes. Such a transaction needs no log entry. */
  public boolean isReadOnly() {
    return writes(then).isEmpty() && writes(orElse).isEmpty();
  }

  /**
   * Decides a read-only transaction on a snapshot. The caller checks the permissions.
   *
   * @throws IllegalStateException unless {@link #isReadOnly}
   */
  public Result evaluate(View view) {
    if (!isReadOnly()) {
      throw new IllegalStateException("a transaction that writes must go through the log");
    }
    return new EtcdTxnRun(view).decide(this).result();
  }

  @Override
  public Decision decide(View view, Stamp stamp) {
    EtcdTxnRun run = new EtcdTxnRun(view);
    boolean isEmpty = compares.isEmpty() && then.isEmpty() && orElse.isEmpty();
    return isEmpty ? run.advance() : run.decide(this);
  }

  @Override
  public void requirePermissions(CommandRights rights) {
    // Both branches count: which one runs would reveal what the caller may not read.
    for (int i = 0; i < compares.size(); i++) {
      rights.range(Access.READ, compares.get(i).range(), "compare");
    }
    for (int i = 0; i < then.size(); i++) {
      requirePermissions(rights, then.get(i), "success");
    }
    for (int i = 0; i < orElse.size(); i++) {
      requirePermissions(rights, orElse.get(i), "failure");
    }
  }

  private static void requirePermissions(CommandRights rights, EtcdStep step, String field) {
    switch (step) {
      case Put put -> {
        Key key = EtcdKeys.encode(put.key());
        rights.key(Access.WRITE, key, field);
        if (put.returnsPrevious()) {
          rights.key(Access.READ, key, field);
        }
        if (put.lease() != EtcdKeys.NO_LEASE) {
          String lease = EtcdKeys.leaseName(put.lease());
          rights.lease(Access.WRITE, lease, field);
          rights.bond(key, lease, field);
        }
      }
      case Delete delete -> {
        rights.range(Access.WRITE, delete.range(), field);
        if (delete.returnsPrevious()) {
          rights.range(Access.READ, delete.range(), field);
        }
      }
      case Range range -> rights.range(Access.READ, range.range(), field);
      case EtcdTxn nested -> nested.requirePermissions(rights);
    }
  }

  @Override
  public Footprint footprint() {
    return Footprint.ofBranches(List.of(), writes(then), writes(orElse));
  }

  /** The puts and deletes of a branch, with those of both branches of nested transactions. */
  private static List<Step> writes(List<EtcdStep> branch) {
    if (branch.isEmpty()) {
      return List.of();
    }
    List<Step> steps = new ArrayList<>(branch.size());
    for (int i = 0; i < branch.size(); i++) {
      switch (branch.get(i)) {
        case Put put -> steps.add(new PutStep(EtcdKeys.encode(put.key()), put.value(), ""));
        case Delete delete -> steps.add(new DeleteStep(KindNames.ETCD, delete.range(), "key"));
        case Range _ -> {}
        case EtcdTxn nested -> {
          steps.addAll(writes(nested.then));
          steps.addAll(writes(nested.orElse));
        }
      }
    }
    return steps;
  }

  @Override
  public long weight() {
    long weight = Math.max(weight(then), weight(orElse));
    for (int i = 0; i < compares.size(); i++) {
      EtcdCompare compare = compares.get(i);
      weight += Weight.ofEtcdRange(compare.rangeEnd());
    }
    return Math.max(Weight.ONE_FACT, weight);
  }

  private static long weight(List<EtcdStep> branch) {
    long weight = 0;
    for (int i = 0; i < branch.size(); i++) {
      weight += branch.get(i).weight();
    }
    return weight;
  }

  @Override
  public boolean keepsValue() {
    return keepsValue(then) || keepsValue(orElse);
  }

  private static boolean keepsValue(List<EtcdStep> branch) {
    for (int i = 0; i < branch.size(); i++) {
      if (branch.get(i).keepsValue()) {
        return true;
      }
    }
    return false;
  }

  /**
   * The result has no values. A kept one counts instead, so that few such writes share an entry.
   */
  @Override
  public long maxAnswerBytes() {
    return keepsValue() ? KEPT_VALUE_BYTES : 0;
  }

  @Override
  public int maxEntryBytes() {
    return Limits.ETCD_ENTRY_MAX_BYTES;
  }

  @Override
  public long sizeBytes() {
    long bytes = sizeBytes(then) + sizeBytes(orElse);
    for (int i = 0; i < compares.size(); i++) {
      EtcdCompare compare = compares.get(i);
      bytes += compare.sizeBytes();
    }
    return bytes;
  }

  private static long sizeBytes(List<EtcdStep> branch) {
    long bytes = 0;
    for (int i = 0; i < branch.size(); i++) {
      bytes += branch.get(i).sizeBytes();
    }
    return bytes;
  }
}
