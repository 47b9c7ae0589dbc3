// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.command.FactCommands.LeaseGuards;
import dev.stele.server.core.command.WriteRules.AuthRule;
import dev.stele.server.core.command.WriteRules.ClaimRule;
import dev.stele.server.core.command.WriteRules.EtcdRule;
import dev.stele.server.core.command.WriteRules.KindRule;
import dev.stele.server.core.command.WriteRules.PoolRule;
import dev.stele.server.core.command.WriteRules.RecordRule;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.LeaseChanges;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Fact.FactHead;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.Usage;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.Members;
import dev.stele.server.core.view.OverlayView;
import dev.stele.server.core.view.TenantAccounts;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.WorkMeter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Collects the changes of one command while it is decided. All of them get the next revision, and
 * later steps of the command see them.
 *
 * <p>If one step is refused, the whole command is refused: the change set is dropped and nothing
 * happens.
 */
final class ChangeSet {
  private final OverlayView view;
  private final LeaseBonds bonds;
  private final List<Change> changes = new ArrayList<>(1);
  private final StoreMeta base;
  private final long revision;

  /** The name of the caller; empty if it has none. */
  private final String by;

  private Usage usage;
  private long kindsRevision;
  private long contentHash;
  private long loadedBytes;

  /** Total bytes of the etcd keys that deletes have found. */
  private long deletedKeyBytes;

  ChangeSet(View below) {
    view = new OverlayView(below);
    bonds = new LeaseBonds(view);
    base = below.meta();
    revision = base.revision() + 1;
    by = below.caller().keptName();
    usage = base.usage();
    kindsRevision = base.kindsRevision();
    contentHash = base.contentHash();
  }

  /** The state that the command's next step sees. */
  View view() {
    return view;
  }

  /** The revision of the store after this command. */
  long revisionAfter() {
    return changes.isEmpty() ? revision - 1 : revision;
  }

  Decision done(Result result) {
    LeaseChanges leases = view.leaseChanges();
    return changes.isEmpty() && leases.isEmpty()
        ? Decision.unchanged(result, view.meta(), loadedBytes)
        : new Decision(result, changes, List.of(), leases, meta(), loadedBytes);
  }

  /**
   * The decision when the command is refused. Nothing changes; only the bytes that it read are
   * counted.
   */
  Decision refused(Refusal refusal) {
    return Decision.unchanged(refusal, base, loadedBytes);
  }

  /**
   * Counts {@code bytes} of keys and bodies that the command read, apart from those that it writes
   * or deletes.
   */
  void loaded(long bytes) {
    loadedBytes += bytes;
  }

  long loadedBytes() {
    return loadedBytes;
  }

  /** The store's metadata after the changes so far. */
  private StoreMeta meta() {
    long hash = contentHash + bonds.hashChange();
    return view.meta().changed(revisionAfter(), usage, kindsRevision, hash);
  }

  /**
   * Puts a fact. {@code field} is the prefix of the request's fields, for instance {@code
   * then[0].put.}.
   */
  Optional<Refusal> put(Key key, Bytes body, Optional<LeaseRef> lease, String field) {
    return put(key, body, lease, false, field);
  }

  /** The same for a put that may ask to unbind the fact. */
  Optional<Refusal> put(
      Key key, Bytes body, Optional<LeaseRef> lease, boolean unbinds, String field) {
    Optional<KindPolicy> policy = Kinds.policy(view, key.kind());
    if (policy.isEmpty()) {
      return Optional.of(
          Refusal.of(Reason.UNKNOWN_KIND, field + "key", "kind " + key.kind() + " takes no puts"));
    }
    Step step = new Step(key, body, lease);
    Optional<Refusal> refusal = putRefusal(policy.get(), step, field);
    if (refusal.isEmpty() && lease.isEmpty() && !unbinds && step.before != null) {
      refusal = LeaseBonds.plainPutRefusal(view, step.before, field + "lease");
    }
    if (refusal.isEmpty()) {
      refusal = fullRefusal(policy.get(), step, field + "key", field + "body");
    }
    if (refusal.isEmpty()) {
      step.take();
    }
    return refusal;
  }

  /**
   * Puts a claim for one of the claim commands. It is bound to {@code lease}, which must be held,
   * and must fit into the limits of its kind and of the store. {@code field} is the field that
   * named the claim.
   */
  Optional<Refusal> own(Key key, Bytes body, LeaseRef lease, String field) {
    KindPolicy policy = Kinds.policy(view, key.kind()).orElseThrow();
    Step step = new Step(key, body, Optional.of(lease));
    Optional<Refusal> refusal =
        sizeRefusal(policy, step.after, field)
            .or(() -> fullRefusal(policy, step, field, field))
            .or(() -> bondRefusal(step, lease, "lease"));
    if (refusal.isEmpty()) {
      step.take();
    }
    return refusal;
  }

  /**
   * Puts an etcd key for a transaction that was checked. {@code lease} is either held, or the one
   * that the key is bound to already.
   */
  Optional<Refusal> putEtcd(Key key, Bytes body, Optional<LeaseRef> lease) {
    Step step = new Step(key, body, lease);
    Optional<Refusal> refusal = fullRefusal(KindPolicy.OF_ETCD, step, "key", "value");
    boolean binds =
        lease.isPresent() && (step.before == null || !step.before.lease().equals(lease));
    if (refusal.isEmpty() && binds) {
      refusal = bondRefusal(step, lease.get(), "lease").or(() -> longKeyRefusal(key, lease.get()));
    }
    if (refusal.isEmpty()) {
      step.take();
    }
    return refusal;
  }

  /**
   * The end of a lease holds all its keys in memory, and cannot be refused. So keys beyond the
   * native length share {@link Limits#LEASE_REWRITE_BYTES}.
   */
  private Optional<Refusal> longKeyRefusal(Key key, LeaseRef lease) {
    long bound = view.leaseState(lease.name()).boundFacts();
    long most = Math.max(Limits.KEY_MAX_BYTES, Limits.LEASE_REWRITE_BYTES / (bound + 1));
    if (key.bytes().length() <= most) {
      return Optional.empty();
    }
    return Optional.of(
        Refusal.of(
            Reason.LIMIT_REACHED,
            "lease",
            "lease "
                + lease.name()
                + " has "
                + bound
                + " keys, so another one may have at most "
                + most
                + " bytes after encoding, but this one has "
                + key.bytes().length()
                + ": use another lease"));
  }

  /** Puts a fact without checking limits. */
  void set(Key key, Bytes body, Optional<LeaseRef> lease) {
    new Step(key, body, lease).take();
  }

  /** Sets the state of {@code lease}. */
  void setLeaseState(String lease, LeaseState leaseState) {
    bonds.set(lease, leaseState);
  }

  private Optional<Refusal> putRefusal(KindPolicy policy, Step step, String field) {
    Key key = step.after.key();
    Optional<Refusal> tooLarge = sizeRefusal(policy, step.after, field + "body");
    if (tooLarge.isPresent()) {
      return tooLarge;
    }
    if (view.covers(key)) {
      return Optional.of(writtenTwice(key, field + "key"));
    }
    Optional<Refusal> wrong =
        switch (key.kind()) {
          case KindNames.KIND -> KindRule.putRefusal(view, usage, key, step.after.body(), field);
          case KindNames.AUTH ->
              AuthRule.putRefusal(view, step.after, field)
                  .or(() -> TenantRules.definitionRefusal(view, step.after, field + "body"));
          case KindNames.ETCD -> EtcdRule.putRefusal(view, key, field + "key");
          case KindNames.MEMBER -> RecordRule.putRefusal(key, step.after.body(), field);
          case KindNames.POOL -> PoolRule.putRefusal(view, key, step.after.body(), field);
          case KindNames.CLAIM ->
              ClaimRule.putRefusal(view, Optional.ofNullable(step.before), step.after, field);
          default -> Optional.empty();
        };
    Optional<LeaseRef> lease = step.after.lease();
    return wrong.isPresent() || lease.isEmpty()
        ? wrong
        : bondRefusal(step, lease.get(), field + "lease")
            .or(() -> rewriteRefusal(step.after, lease.get(), field + "body"));
  }

  /**
   * The end of a lease rewrites the members and claims that are bound to it, and cannot be refused.
   * So their size is limited when they are bound: see {@link Limits#LEASE_REWRITE_BYTES}.
   */
  private Optional<Refusal> rewriteRefusal(Fact fact, LeaseRef lease, String field) {
    Key key = fact.key();
    boolean isOtherMember =
        key.kind().equals(KindNames.MEMBER) && !lease.name().equals(Members.leaseName(key.name()));
    if (base.featureLevel() < FeatureLevels.METERED_WORK
        || !(isOtherMember || key.kind().equals(KindNames.CLAIM))) {
      return Optional.empty();
    }
    long bound = view.leaseState(lease.name()).boundFacts();
    long most = Limits.LEASE_REWRITE_BYTES / (bound + 1);
    if (fact.body().length() <= most) {
      return Optional.empty();
    }
    return Optional.of(
        Refusal.of(
            Reason.LIMIT_REACHED,
            field,
            "lease "
                + lease.name()
                + " has "
                + bound
                + " bound facts, so a "
                + key.kind()
                + " bound to it may have at most "
                + most
                + " bytes, but this one has "
                + fact.body().length()
                + ": use another lease"));
  }

  private static Optional<Refusal> sizeRefusal(KindPolicy policy, Fact fact, String field) {
    int bytes = fact.body().length();
    if (bytes <= policy.maxBodyBytes()) {
      return Optional.empty();
    }
    return Optional.of(
        Refusal.of(
            Reason.BODY_TOO_LARGE,
            field,
            bytes + " bytes, kind " + fact.key().kind() + " allows " + policy.maxBodyBytes()));
  }

  private Optional<Refusal> bondRefusal(Step step, LeaseRef lease, String field) {
    return LeaseBonds.refusal(
        view, step.after.key(), Optional.ofNullable(step.before), lease, field);
  }

  private Optional<Refusal> fullRefusal(
      KindPolicy policy, Step step, String keyField, String bodyField) {
    String kind = step.after.key().kind();
    Usage next = step.usageAfter;
    long maxFacts = policy.maxFacts();
    long facts = next.facts(kind);
    if (facts > maxFacts && facts > usage.facts(kind)) {
      return Optional.of(
          Refusal.of(
              Reason.KIND_FULL,
              keyField,
              "kind " + kind + " holds " + maxFacts + " facts, the most it allows"));
    }
    // Permissions have limits of their own, and an admin needs them to stop the writer.
    boolean isReserved =
        kind.equals(KindNames.AUTH) && base.featureLevel() >= FeatureLevels.ADMIN_RESERVE;
    long maxBytes = Limits.storeMaxBytes(base.featureLevel());
    if (!isReserved && next.bytes() > maxBytes && next.bytes() > usage.bytes()) {
      return Optional.of(
          Refusal.of(
              Reason.STORE_FULL,
              bodyField,
              "the store would hold " + next.bytes() + " bytes, " + maxBytes + " are allowed"));
    }
    return TenantRules.putRefusal(view, step.before, step.after, keyField);
  }

  /**
   * Deletes the facts in {@code range}. {@code field} is the field of the request that named it.
   */
  Deletion delete(KeyRange range, String field) {
    List<FactHead> found = new ArrayList<>();
    view.scan(
        range,
        View.RowVisitor.acceptingHeads(
            true,
            row -> {
              Row head = row instanceof Fact whole ? FactHead.of(whole) : row;
              if (head instanceof FactHead fact) {
                loaded(fact.sizeBytes());
                found.add(fact);
                if (base.hasEtcd() && EtcdKeys.contains(fact.key())) {
                  deletedKeyBytes += fact.key().bytes().length();
                }
              }
              return found.size() <= Limits.DELETE_MAX_FACTS - changes.size()
                  && deletedKeyBytes <= Limits.ETCD_DELETE_MAX_KEY_BYTES;
            }));
    if (deletedKeyBytes > Limits.ETCD_DELETE_MAX_KEY_BYTES) {
      return Deletion.refused(
          Refusal.of(
              Reason.LIMIT_REACHED,
              field,
              "the keys to delete have more than "
                  + Limits.ETCD_DELETE_MAX_KEY_BYTES
                  + " bytes: delete them in several ranges"));
    }
    if (found.size() + changes.size() > Limits.DELETE_MAX_FACTS) {
      return Deletion.refused(
          Refusal.of(
              Reason.LIMIT_REACHED,
              field,
              "more than " + Limits.DELETE_MAX_FACTS + " facts; delete them in several ranges"));
    }
    for (FactHead fact : found) {
      if (view.covers(fact.key())) {
        return Deletion.refused(writtenTwice(fact.key(), field));
      }
    }
    return erase(found, field);
  }

  private Deletion erase(List<FactHead> facts, String field) {
    long bytes = 0;
    for (FactHead fact : facts) {
      Optional<Refusal> needed = deleteRefusal(fact.key(), field);
      if (needed.isPresent()) {
        return Deletion.refused(needed.get());
      }
      bytes += fact.sizeBytes();
      recordDelete(fact, null);
    }
    // A delete stays inside one kind, whose own count no rule reads in between.
    if (!facts.isEmpty()) {
      usage = usage.plus(facts.get(0).key().kind(), -facts.size(), -bytes);
    }
    return Deletion.of(facts.size());
  }

  private Optional<Refusal> deleteRefusal(Key key, String field) {
    return switch (key.kind()) {
      case KindNames.KIND -> KindRule.deleteRefusal(usage, key, field);
      case KindNames.AUTH -> AuthRule.deleteRefusal(view, key, field);
      case KindNames.POOL -> PoolRule.deleteRefusal(view, key, field);
      case KindNames.CLAIM -> ClaimRule.deleteRefusal(view, view.fact(key).orElseThrow(), field);
      default -> Optional.empty();
    };
  }

  /** Deletes {@code fact}, which exists. */
  void erase(Fact fact) {
    erase(FactHead.of(fact), fact);
  }

  /** Deletes {@code fact}, which exists. {@code whole} is the same fact, and a lease needs it. */
  void erase(FactHead fact, @Nullable Fact whole) {
    loaded(fact.sizeBytes());
    usage = usage.plus(fact.key().kind(), -1, -fact.sizeBytes());
    recordDelete(fact, whole);
  }

  private void recordDelete(FactHead fact, @Nullable Fact whole) {
    TenantAccounts.erase(view, fact, whole);
    contentHash -= fact.hash();
    bonds.move(fact.key(), fact.lease(), Optional.empty());
    Tombstone tombstone = new Tombstone(fact.key(), nextPosition());
    record(new Change.Deleted(tombstone, fact.modified(), by, base.timeMillis()));
  }

  private static Refusal writtenTwice(Key key, String field) {
    return Refusal.of(
        Reason.INVALID_FIELD, field, key + " is written twice in one branch, once is allowed");
  }

  /** The position of the next change. */
  Position nextPosition() {
    return new Position(revision, changes.size());
  }

  private void record(Change change) {
    long bytes =
        change.row() instanceof Fact fact ? fact.sizeBytes() : change.key().bytes().length();
    view.meter().retained(WorkMeter.CHANGE_BYTES + bytes);
    if (change.key().kind().equals(KindNames.KIND)) {
      kindsRevision = revision;
      // Later steps look for policies only if the store has ever changed one.
      StoreMeta before = view.meta();
      view.setMeta(
          before.changed(before.revision(), before.usage(), revision, before.contentHash()));
    } else if (change.key().kind().equals(KindNames.AUTH) && base.hasPermissions()) {
      view.setMeta(view.meta().withAuthRevision(revision));
    }
    changes.add(change);
    view.overlay(change);
  }

  /** A put that may still be refused. */
  private final class Step {
    private final Optional<Row> row;

    /** The row, if it is a fact. */
    private final @Nullable Fact before;

    private final Fact after;
    private final Usage usageAfter;

    Step(Key key, Bytes body, Optional<LeaseRef> lease) {
      row = view.standing(key);
      before = row.isPresent() && row.get() instanceof Fact fact ? fact : null;
      loaded(before == null ? 0 : before.sizeBytes());
      after =
          new Fact(
              key,
              body,
              before == null ? revision : before.createRevision(),
              nextPosition(),
              before == null ? 1 : before.version() + 1,
              lease,
              by,
              base.timeMillis());
      usageAfter =
          before == null
              ? usage.plus(key.kind(), 1, after.sizeBytes())
              : usage.plus(key.kind(), 0, after.sizeBytes() - before.sizeBytes());
    }

    void take() {
      TenantAccounts.put(view, before, after, usage);
      usage = usageAfter;
      contentHash += after.hash() - (before == null ? 0 : before.hash());
      bonds.move(after.key(), before == null ? Optional.empty() : before.lease(), after.lease());
      record(Change.Put.over(row, after));
    }
  }

  /** The result of a delete: the number of deleted facts, or why it was refused. */
  record Deletion(long count, Optional<Refusal> refusal) {
    static Deletion of(long count) {
      return new Deletion(count, Optional.empty());
    }

    static Deletion refused(Refusal refusal) {
      return new Deletion(0, Optional.of(refusal));
    }
  }

  /**
   * Maintains which facts are bound to which leases, while one command is decided. A fact is bound
   * by the name of the lease. So it stays bound when the lease is handed over, although it still
   * has the old token.
   */
  static final class LeaseBonds {
    private final OverlayView view;
    private long hashChange;

    LeaseBonds(OverlayView view) {
      this.view = view;
    }

    /** What the changes so far add to the hash of the state. */
    long hashChange() {
      return hashChange;
    }

    /** Why {@code key} may not be bound to {@code lease}. {@code before} is its current lease. */
    static Optional<Refusal> refusal(
        View view, Key key, Optional<Fact> before, LeaseRef lease, String field) {
      Optional<Refusal> fenced = LeaseGuards.refusal(view, lease, field);
      if (fenced.isPresent()) {
        return fenced;
      }
      if (view.meta().hasPermissions() && key.kind().equals(KindNames.AUTH)) {
        return Optional.of(
            Refusal.of(
                Reason.INVALID_FIELD, field, field + " is set, and no permission can be bound"));
      }
      if (key.kind().equals(KindNames.KIND) || key.kind().equals(KindNames.POOL)) {
        // It could be deleted with the lease, and leave facts without their kind or claims without
        // their pool.
        String what = key.kind().equals(KindNames.KIND) ? "policy" : "pool";
        return Optional.of(
            Refusal.of(
                Reason.INVALID_FIELD, field, field + " is set, and no " + what + " can be bound"));
      }
      boolean bound =
          before.flatMap(Fact::lease).map(LeaseRef::name).equals(Optional.of(lease.name()));
      if (!bound && view.leaseState(lease.name()).boundFacts() >= Limits.LEASE_MAX_BOUND_FACTS) {
        return Optional.of(
            Refusal.of(
                Reason.LIMIT_REACHED,
                field,
                Limits.LEASE_MAX_BOUND_FACTS
                    + " facts are bound to lease "
                    + lease.name()
                    + ", the most that can be"));
      }
      return TenantRules.bondRefusal(view, key, lease, field);
    }

    /**
     * Why a put that neither binds nor unbinds may not replace {@code before}. Either guess could
     * do harm: a fact that outlives its owner, or one that is deleted with another caller's lease.
     */
    static Optional<Refusal> plainPutRefusal(View view, Fact before, String field) {
      if (before.lease().isEmpty()
          || view.meta().featureLevel() < FeatureLevels.EXPLICIT_UNBINDING) {
        return Optional.empty();
      }
      String lease =
          CommandRights.mayRead(view, before.key())
              ? "the lease " + before.lease().get().name()
              : "a lease";
      String message =
          before.key()
              + " is bound to "
              + lease
              + ": name a lease in the put, or ask to unbind the fact";
      return Optional.of(
          Refusal.of(Reason.INVALID_FIELD, field, message).because(Cause.FACT_BOUND));
    }

    /** Binds {@code key} to {@code after} and unbinds it from {@code before}. */
    void move(Key key, Optional<LeaseRef> before, Optional<LeaseRef> after) {
      if (before.map(LeaseRef::name).equals(after.map(LeaseRef::name))) {
        return;
      }
      before.ifPresent(lease -> bind(lease.name(), key, false));
      after.ifPresent(lease -> bind(lease.name(), key, true));
    }

    private void bind(String lease, Key key, boolean bound) {
      view.meter().retained((long) WorkMeter.RECORD_BYTES + lease.length() + key.bytes().length());
      view.overlay(new LeaseChanges.Binding(lease, key, bound));
      set(lease, view.leaseState(lease).plusBound(bound ? 1 : -1));
    }

    /** Sets the state of {@code lease}. */
    void set(String lease, LeaseState after) {
      LeaseState before = view.leaseState(lease);
      if (!after.equals(before)) {
        if (!view.coversLeaseState(lease)) {
          view.meter().retained((long) WorkMeter.RECORD_BYTES + lease.length());
        }
        hashChange += after.hash(lease) - before.hash(lease);
        view.overlay(new LeaseChanges.StateChange(lease, after));
      }
    }
  }
}
