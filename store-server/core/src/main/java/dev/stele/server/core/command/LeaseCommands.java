// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Tenants;
import dev.stele.server.core.command.FactCommands.LeaseGuards;
import dev.stele.server.core.kind.ClaimCodec;
import dev.stele.server.core.kind.ClaimRecord;
import dev.stele.server.core.kind.LeaseLoss;
import dev.stele.server.core.kind.LeaseRecord;
import dev.stele.server.core.kind.LeaseRecordCodec;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.PoolRecord;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Fingerprint;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.Members;
import dev.stele.server.core.view.Pools;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;

/** Commands that change leases. */
public final class LeaseCommands {
  private LeaseCommands() {}

  /**
   * Acquires a lease that nobody holds. This creates the lease's fact, and the revision of that put
   * is the token.
   *
   * <p>LEASE_HELD if anybody holds it. LIMIT_REACHED if {@link Limits#LEASES_MAX} leases are held.
   * The store's size limit does not apply: clients that could free space may need their leases for
   * that.
   *
   * @param name without the kind
   * @param holder 1 to {@link Limits#LEASE_HOLDER_MAX_BYTES} bytes
   * @param ttlMillis within the bounds of {@link Limits}
   */
  public record AcquireLease(
      String name, String holder, long ttlMillis, Bytes metadata, boolean isTentative)
      implements ClientWrite {
    public AcquireLease(String name, String holder, long ttlMillis, Bytes metadata) {
      this(name, holder, ttlMillis, metadata, false);
    }

    /**
     * The same write, with the same fingerprint, for a caller that continues to wait if the lease
     * is held. Needs {@link FeatureLevels#TENTATIVE_ACQUISITIONS}.
     */
    public AcquireLease tentative() {
      return new AcquireLease(name, holder, ttlMillis, metadata, true);
    }

    /** Whether an acquisition has found the lease held, and no session has stored that. */
    public static boolean isHeld(Result result) {
      return result instanceof Refusal refusal && refusal.reason() == Reason.LEASE_HELD;
    }

    @Override
    public boolean isFinal(Result result) {
      return !(isTentative && isHeld(result));
    }

    @Override
    public Decision decide(View view, Stamp stamp) {
      return fieldRefusal(view)
          .or(() -> standingRefusal(view))
          .map(no -> Decision.refused(no, view.meta()))
          .orElseGet(() -> {
            ChangeSet changeSet = new ChangeSet(view);
            changeSet.set(
                Leases.key(name),
                LeaseRecordCodec.encode(lease().heldBy(holderIn(view))),
                Optional.empty());
            return changeSet.done(new Acquired(changeSet.revisionAfter()));
          });
    }

    /** An etcd lease belongs to the tenant of the caller that grants it. */
    private String holderIn(View view) {
      return view.meta().hasTenants() && isEtcdGrant()
          ? view.granted(view.caller()).onlyTenant().map(Tenants::holder).orElse(holder)
          : holder;
    }

    private boolean isEtcdGrant() {
      return holder.equals(Tenants.ETCD_HOLDER) && EtcdKeys.leaseId(name) != EtcdKeys.NO_LEASE;
    }

    private LeaseRecord lease() {
      return new LeaseRecord(holder, ttlMillis, metadata);
    }

    private Optional<Refusal> fieldRefusal(View view) {
      boolean isEtcd = view.meta().hasEtcd() && EtcdKeys.leaseId(name) != EtcdKeys.NO_LEASE;
      long maxTtlMillis = isEtcd ? Limits.ETCD_LEASE_MAX_TTL_MILLIS : Limits.LEASE_MAX_TTL_MILLIS;
      return LeaseRecord.nameViolation(name)
          .map(wrong -> invalid("name", wrong))
          .or(() ->
              lease()
                  .violation(maxTtlMillis)
                  .map(wrong -> invalid(wrong.field(), wrong.message())));
    }

    private static Refusal invalid(String field, String message) {
      return Refusal.of(Reason.INVALID_FIELD, field, field + " " + message);
    }

    private Optional<Refusal> standingRefusal(View view) {
      Optional<Fact> held = view.fact(Leases.key(name));
      return held.isPresent()
          ? Optional.of(heldRefusal(view, name, held.get(), "name"))
          : limitRefusal(view, name, holderIn(view), "name");
    }

    /** Why no further lease can be acquired. */
    static Optional<Refusal> limitRefusal(View view, String name, String holder, String field) {
      return view.meta().usage().facts(KindNames.LEASE) < Limits.LEASES_MAX
          ? TenantRules.leaseRefusal(view, name, holder, field)
          : Optional.of(
              Refusal.of(
                  Reason.LIMIT_REACHED,
                  field,
                  Limits.LEASES_MAX + " leases are held, the most that can be"));
    }

    /**
     * Refuses even a holder of the same name: two processes may use the same name, and only one of
     * them has the lease. Names the holder if the caller may read the lease.
     */
    static Refusal heldRefusal(View view, String name, Fact fact, String field) {
      String by = "";
      SortedMap<String, String> details = new TreeMap<>();
      if (CommandRights.mayRead(view, fact.key())) {
        String who = Leases.record(fact).holder();
        details.put(Refusal.HOLDER, who);
        by = " by " + who;
      }
      details.put(Refusal.TOKEN, Long.toString(fact.modRevision()));
      return new Refusal(
          Reason.LEASE_HELD,
          field,
          "lease " + name + " is held" + by + " with token " + fact.modRevision(),
          details);
    }

    @Override
    public void requirePermissions(CommandRights rights) {
      if (!isEtcdGrant() || !rights.hasOneTenant()) {
        rights.key(Access.WRITE, Leases.key(name), "name");
      }
      rights.holder(name, holder, "holder");
    }

    @Override
    public Footprint footprint() {
      return Footprint.NONE.acquiring(name);
    }

    @Override
    public long fingerprint() {
      return Fingerprint.of(105).add(name).add(holder).add(ttlMillis).add(metadata).value();
    }

    @Override
    public long weight() {
      return Weight.ONE_FACT;
    }

    @Override
    public long sizeBytes() {
      return (long) name.length() + holder.length() + metadata.length();
    }

    /** The lease is held under {@code token}, which is the revision of the acquisition. */
    public record Acquired(long token) implements Result {}
  }

  /** Releases a lease. FENCED unless it is held with that token. */
  public record ReleaseLease(LeaseRef lease) implements ClientWrite {
    @Override
    public Decision decide(View view, Stamp stamp) {
      return LeaseEnd.decide(view, lease);
    }

    @Override
    public void requirePermissions(CommandRights rights) {
      rights.lease(Access.WRITE, lease.name(), "lease");
    }

    @Override
    public Footprint footprint() {
      return Footprint.NONE;
    }

    @Override
    public long fingerprint() {
      return lease.addTo(Fingerprint.of(106)).value();
    }

    @Override
    public long weight() {
      return Weight.LEASE_END;
    }

    @Override
    public long sizeBytes() {
      return lease.name().length() + (long) Long.BYTES;
    }
  }

  /**
   * Gives a lease to another holder, under a new token. FENCED unless it is held with that token.
   * Facts that are bound to the lease stay bound. The new holder has the whole TTL, even if a
   * checkpoint of the remaining time was recorded.
   *
   * <p>Claims of pools that the lease owns go to the new holder in the same revision, each at its
   * next epoch. LIMIT_REACHED if the new holder would own more claims of a pool than allowed.
   *
   * @param to must differ from the present holder
   */
  public record HandOverLease(LeaseRef lease, String to) implements ClientWrite {
    @Override
    public Decision decide(View view, Stamp stamp) {
      return toRefusal(LeaseRecord.holderViolation(to))
          .or(() -> LeaseGuards.refusal(view, lease, "lease"))
          .map(no -> Decision.refused(no, view.meta()))
          .orElseGet(() -> handOver(view));
    }

    private Decision handOver(View view) {
      LeaseRecord standing = Leases.record(view.fact(lease.key()).orElseThrow());
      if (standing.holder().equals(to)) {
        Refusal refusal = toRefusal(Optional.of("is the present holder")).orElseThrow();
        return Decision.refused(refusal, view.meta());
      }
      ChangeSet changeSet = new ChangeSet(view);
      changeSet.set(lease.key(), LeaseRecordCodec.encode(standing.heldBy(to)), Optional.empty());
      LeaseState leaseState = view.leaseState(lease.name());
      changeSet.setLeaseState(lease.name(), leaseState.withCheckpoint(OptionalLong.empty()));
      return handOverClaims(changeSet)
          .map(no -> Decision.refused(no, view.meta()))
          .orElseGet(() -> changeSet.done(new HandedOver(changeSet.revisionAfter())));
    }

    private Optional<Refusal> handOverClaims(ChangeSet changeSet) {
      List<Key> claims = new ArrayList<>();
      changeSet
          .view()
          .scanBound(
              lease.name(),
              key -> {
                if (Pools.poolOf(key).isPresent()) {
                  claims.add(key);
                }
              });
      for (Key key : claims) {
        Optional<Refusal> refusal = handOver(changeSet, changeSet.view().fact(key).orElseThrow());
        if (refusal.isPresent()) {
          return refusal;
        }
      }
      return Optional.empty();
    }

    private Optional<Refusal> handOver(ChangeSet changeSet, Fact fact) {
      String name = Pools.poolOf(fact.key()).orElseThrow();
      Optional<PoolRecord> pool = Pools.record(changeSet.view(), name);
      ClaimRecord claim = Pools.claim(fact);
      if (pool.isEmpty() || !claim.isOwned()) {
        return Optional.empty();
      }
      LeaseRef next = new LeaseRef(lease.name(), changeSet.revisionAfter());
      changeSet.set(fact.key(), ClaimCodec.encode(claim.handedTo(to)), Optional.of(next));
      long most = pool.get().maxOwnedPerOwner();
      return most == 0 || changeSet.view().pool(name).ownedBy(to) <= most
          ? Optional.empty()
          : Optional.of(
              Refusal.of(
                  Reason.LIMIT_REACHED,
                  "to",
                  to + " would own more than " + most + " claims of pool " + name));
    }

    private static Optional<Refusal> toRefusal(Optional<String> violation) {
      return violation.map(wrong -> Refusal.of(Reason.INVALID_FIELD, "to", "to " + wrong));
    }

    @Override
    public void requirePermissions(CommandRights rights) {
      // A tenant rule is not enough for an etcd lease, because its holder names the tenant.
      rights.key(Access.WRITE, lease.key(), "lease");
      rights.lease(Access.WRITE, lease.name(), "lease");
      rights.holder(lease.name(), to, "to");
    }

    @Override
    public Footprint footprint() {
      return Footprint.NONE;
    }

    @Override
    public long fingerprint() {
      return lease.addTo(Fingerprint.of(107)).add(to).value();
    }

    @Override
    public long weight() {
      return Weight.LEASE_END;
    }

    @Override
    public long sizeBytes() {
      return (long) lease.name().length() + Long.BYTES + to.length();
    }

    /** The new holder has the lease under {@code token}, which is the revision of the hand-over. */
    public record HandedOver(long token) implements Result {}
  }

  /**
   * Ends a lease that was not renewed in time. The leader of {@code term} proposes this. NOT_LEADER
   * in an entry of another term, because that term's leader tracks expiry itself. FENCED unless the
   * lease is held with that token.
   *
   * @param term in which the command was proposed
   */
  public record ExpireLease(long term, LeaseRef lease) implements InternalCommand {
    @Override
    public Decision decide(View view, Stamp stamp) {
      return OwnTerm.refusal(view, stamp, term, lease)
          .map(no -> Decision.refused(no, view.meta()))
          .orElseGet(() -> LeaseEnd.decide(view, lease));
    }

    @Override
    public long weight() {
      return Weight.LEASE_END;
    }

    @Override
    public long sizeBytes() {
      return lease.name().length() + 2L * Long.BYTES;
    }
  }

  /**
   * Records the remaining TTL of a long lease that is not being renewed, or clears that record.
   * Without it, each new leader would give the lease its full TTL, and elections could keep it
   * alive. The command changes no fact and no revision. It is refused like {@link ExpireLease}.
   *
   * @param term in which the command was proposed
   * @param remainingMillis empty to clear the record
   */
  public record CheckpointLease(long term, LeaseRef lease, OptionalLong remainingMillis)
      implements InternalCommand {
    @Override
    public Decision decide(View view, Stamp stamp) {
      Optional<Refusal> refusal = OwnTerm.refusal(view, stamp, term, lease);
      if (refusal.isPresent()) {
        return Decision.refused(refusal.get(), view.meta());
      }
      ChangeSet changeSet = new ChangeSet(view);
      LeaseState standing = view.leaseState(lease.name());
      changeSet.setLeaseState(lease.name(), standing.withCheckpoint(remainingMillis));
      return changeSet.done(new Checkpointed());
    }

    @Override
    public long weight() {
      return Weight.ONE_FACT;
    }

    @Override
    public long sizeBytes() {
      return lease.name().length() + 3L * Long.BYTES;
    }

    /** The remaining time was recorded, or the record cleared. */
    public record Checkpointed() implements Result {}
  }

  /**
   * Ends a lease in one revision. First the lease's fact is deleted. Then the policy of the kind or
   * pool is applied to each bound fact, in key order. No limit applies: otherwise a lease could be
   * held forever.
   */
  static final class LeaseEnd {
    private final ChangeSet changeSet;
    private final SortedMap<String, LeaseLoss> kinds = new TreeMap<>();
    private final SortedMap<String, Optional<PoolRecord>> pools = new TreeMap<>();

    private LeaseEnd(ChangeSet changeSet) {
      this.changeSet = changeSet;
    }

    /** Ends {@code lease}. FENCED unless it is held with that token. */
    static Decision decide(View view, LeaseRef lease) {
      Optional<Refusal> fenced = LeaseGuards.refusal(view, lease, "lease");
      if (fenced.isPresent()) {
        return Decision.refused(fenced.get(), view.meta());
      }
      ChangeSet changeSet = new ChangeSet(view);
      changeSet.erase(fact(changeSet, lease.key()));
      followAll(changeSet, lease.name(), key -> false);
      changeSet.setLeaseState(lease.name(), LeaseState.NONE);
      return changeSet.done(new LeaseEnded(changeSet.revisionAfter()));
    }

    /**
     * Applies the policies to all facts that are bound to the lease {@code name}, except for the
     * keys in {@code except}, which stay bound. The caller takes care of the lease's own fact and
     * state.
     */
    static void followAll(ChangeSet changeSet, String name, Predicate<Key> except) {
      // A refusal would keep the lease forever. The limits on bound facts bound the work.
      changeSet.view().meter().unlimit();
      List<Key> bound = new ArrayList<>();
      changeSet
          .view()
          .scanBound(
              name,
              key -> {
                if (!except.test(key)) {
                  bound.add(key);
                }
              });
      LeaseEnd end = new LeaseEnd(changeSet);
      bound.forEach(end::follow);
    }

    private void follow(Key key) {
      Optional<PoolRecord> pool =
          Pools.poolOf(key).flatMap(name -> pools.computeIfAbsent(name, this::pool));
      if (pool.isPresent()) {
        mark(key, claim -> ClaimCodec.encode(pool.get().lost(Pools.claim(claim))));
        return;
      }
      switch (kinds.computeIfAbsent(key.kind(), this::kind)) {
        case DELETE -> changeSet.erase(changeSet.view().head(key).orElseThrow(), null);
        case MARK_LOST -> mark(key, fact -> MemberCodec.encode(Members.record(fact).lost()));
        case RETIRE -> mark(key, claim -> ClaimCodec.encode(Pools.claim(claim).retired()));
        case IDLE -> mark(key, claim -> ClaimCodec.encode(Pools.claim(claim).idle()));
      }
    }

    private void mark(Key key, Function<Fact, Bytes> body) {
      changeSet.set(key, body.apply(fact(changeSet, key)), Optional.empty());
    }

    private Optional<PoolRecord> pool(String name) {
      return Pools.record(changeSet.view(), name);
    }

    private LeaseLoss kind(String kind) {
      return Kinds.policy(changeSet.view(), kind)
          .map(policy -> policy.onLeaseLoss(kind))
          .orElseThrow();
    }

    private static Fact fact(ChangeSet changeSet, Key key) {
      return changeSet.view().fact(key).orElseThrow();
    }
  }

  /**
   * The lease has ended, and the policies were applied to the facts that were bound to it.
   *
   * @param revision of all these changes
   */
  public record LeaseEnded(long revision) implements Result {}

  /**
   * Checks commands that the leader proposes when a timer expires. They are valid only in an entry
   * of the same term, because the next leader restarts the timers.
   */
  static final class OwnTerm {
    private OwnTerm() {}

    /** Why the command that was proposed in {@code term} for {@code lease} is refused. */
    static Optional<Refusal> refusal(View view, Stamp stamp, long term, LeaseRef lease) {
      return refusal(stamp, term).or(() -> LeaseGuards.refusal(view, lease, "lease"));
    }

    /** Why the command that was proposed in {@code term} is refused in an entry of another term. */
    static Optional<Refusal> refusal(Stamp stamp, long term) {
      return stamp.term() == term
          ? Optional.empty()
          : Optional.of(
              Refusal.of(
                  Reason.NOT_LEADER,
                  "term",
                  "proposed in term " + term + ", and decided in term " + stamp.term()));
    }
  }
}
