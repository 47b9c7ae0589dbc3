// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.kind.ClaimCodec;
import dev.stele.server.core.kind.ClaimRecord;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.PoolCodec;
import dev.stele.server.core.kind.PoolRange;
import dev.stele.server.core.kind.PoolRange.ListedItems;
import dev.stele.server.core.kind.PoolRecord;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.model.Usage;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.Pools;
import dev.stele.server.core.view.View;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** The rules for writing facts of the kinds that the core understands. */
final class WriteRules {
  private WriteRules() {}

  /**
   * When the policy of a kind may be put or deleted. The policy must be valid. No existing fact may
   * lose its kind, have another body type than its kind, or exceed its kind's number of facts.
   */
  static final class KindRule {
    private KindRule() {}

    static Optional<Refusal> putRefusal(View view, Usage usage, Key key, Bytes body, String field) {
      String kind = key.name();
      Optional<Refusal> misnamed = nameRefusal(view, kind, field + "key");
      if (misnamed.isPresent()) {
        return misnamed;
      }
      KindPolicy policy;
      try {
        policy = KindPolicyCodec.decode(body);
      } catch (MalformedException e) {
        return invalid(field + "body", "is no policy: " + e.getMessage());
      }
      return policy
          .violation(kind)
          .map(wrong -> refusal(field + "body." + wrong.field(), wrong.message()))
          .or(() -> typeRefusal(view, usage, kind, policy, field + "body.body_type"))
          .or(() -> countRefusal(usage, kind, policy, field + "body.max_facts"));
    }

    /** Why the policy at {@code key} may not be deleted. */
    static Optional<Refusal> deleteRefusal(Usage usage, Key key, String field) {
      String kind = key.name();
      Optional<KindPolicy> left = Kinds.standard(kind);
      if (left.isPresent()) {
        return countRefusal(usage, kind, left.get(), field);
      }
      long facts = usage.facts(kind);
      return facts == 0
          ? Optional.empty()
          : invalid(field, "would leave " + facts + " facts without their kind " + kind);
    }

    private static Optional<Refusal> nameRefusal(View view, String kind, String field) {
      boolean isFixed =
          kind.equals(KindNames.KIND)
              || kind.equals(KindNames.LEASE)
              || (kind.equals(KindNames.AUTH) && view.meta().hasPermissions())
              || (kind.equals(KindNames.ETCD) && view.meta().hasEtcd());
      if (isFixed) {
        return invalid(field, "names the kind " + kind + ", whose policy is fixed");
      }
      return KindNames.violation(kind).map(wrong -> refusal(field, wrong));
    }

    private static Optional<Refusal> typeRefusal(
        View view, Usage usage, String kind, KindPolicy policy, String field) {
      boolean builtIn = KindNames.BUILT_IN.contains(kind);
      if (builtIn != (policy.bodyType() == BodyType.BUILT_IN)) {
        return invalid(
            field,
            "is "
                + policy.bodyType()
                + ", and "
                + kind
                + " is "
                + (builtIn ? "a" : "no")
                + " built-in kind");
      }
      Optional<KindPolicy> before = Kinds.policy(view, kind);
      boolean changes = before.isPresent() && before.get().bodyType() != policy.bodyType();
      if (changes && usage.facts(kind) > 0) {
        return invalid(
            field,
            "is "
                + policy.bodyType()
                + ", and the kind's "
                + usage.facts(kind)
                + " facts are "
                + before.get().bodyType());
      }
      return Optional.empty();
    }

    private static Optional<Refusal> countRefusal(
        Usage usage, String kind, KindPolicy policy, String field) {
      long facts = usage.facts(kind);
      return facts <= policy.maxFacts()
          ? Optional.empty()
          : invalid(
              field,
              "would allow " + policy.maxFacts() + " facts, and kind " + kind + " has " + facts);
    }

    private static Optional<Refusal> invalid(String field, String message) {
      return Optional.of(refusal(field, message));
    }

    private static Refusal refusal(String field, String message) {
      return Refusal.of(Reason.INVALID_FIELD, field, field + " " + message);
    }
  }

  /**
   * When a permission fact may be put or deleted. A caller that changes enforced rules must still
   * be able to change them afterwards.
   */
  static final class AuthRule {
    private AuthRule() {}

    static Optional<Refusal> putRefusal(View view, Fact after, String field) {
      if (!view.meta().hasPermissions()) {
        return Optional.empty();
      }
      return view.permissions()
          .violation(after.key(), after.body(), view.meta().featureLevel())
          .map(wrong -> {
            String named = field + wrong.field();
            return Refusal.of(Reason.INVALID_FIELD, named, named + " " + wrong.message());
          })
          .or(() -> lockoutRefusal(view, after, field + "body"));
    }

    /** Why the fact at {@code key} may not be deleted. */
    static Optional<Refusal> deleteRefusal(View view, Key key, String field) {
      return view.meta().hasPermissions()
          ? lockoutRefusal(view, new Tombstone(key, Position.NONE), field)
          : Optional.empty();
    }

    private static Optional<Refusal> lockoutRefusal(View view, Row after, String field) {
      String author = view.caller().name();
      return view.permissions().after(after).locksOut(view.caller())
          ? Optional.of(
              Refusal.of(
                  Reason.FORBIDDEN,
                  field,
                  field
                      + " would leave "
                      + author
                      + " without the role admin in mode enforce: grant it first, or let another"
                      + " admin or a node do this"))
          : Optional.empty();
    }
  }

  /**
   * When a pool may be put or deleted. The pool must be valid, and its items must make valid keys.
   * No existing claim may lose its pool or fall out of its range.
   */
  static final class PoolRule {
    private PoolRule() {}

    static Optional<Refusal> putRefusal(View view, Key key, Bytes body, String field) {
      PoolRecord pool;
      try {
        pool = PoolCodec.decode(body);
      } catch (MalformedException e) {
        return invalid(field + "body", "is no pool: " + e.getMessage());
      }
      return pool.violation()
          .flatMap(wrong -> invalid(field + "body." + wrong.field(), wrong.message()))
          .or(() -> nameRefusal(key.name(), pool, field + "key"))
          .or(() -> rangeRefusal(view, key.name(), pool, field + "body.range"));
    }

    /**
     * Checks the keys that the items of a range will have. They are created later, when an invalid
     * key could no longer be reported.
     */
    private static Optional<Refusal> nameRefusal(String name, PoolRecord pool, String field) {
      int most = Limits.NAME_MAX_BYTES - 1 - Limits.RANGE_ITEM_MAX_BYTES;
      int bytes = Bytes.utf8(name).length();
      return pool.range() instanceof ListedItems || bytes <= most
          ? Optional.empty()
          : invalid(
              field, "has a name of " + bytes + " bytes, and one with a range at most " + most);
    }

    private static Optional<Refusal> rangeRefusal(
        View view, String name, PoolRecord pool, String field) {
      if (Pools.range(view, name).equals(pool.range())) {
        return Optional.empty();
      }
      long claims = view.pool(name).claims();
      return claims == 0
          ? Optional.empty()
          : invalid(field, "can't change while pool " + name + " has claims: " + claims);
    }

    /** Why the pool at {@code key} may not be deleted. */
    static Optional<Refusal> deleteRefusal(View view, Key key, String field) {
      long claims = view.pool(key.name()).claims();
      return claims == 0
          ? Optional.empty()
          : invalid(field, "would leave " + claims + " claims without their " + key);
    }

    private static Optional<Refusal> invalid(String field, String message) {
      return Optional.of(Refusal.of(Reason.INVALID_FIELD, field, field + " " + message));
    }
  }

  /**
   * When a claim may be put or deleted directly. In a pool, only a claim without an owner may be
   * written, and the write may not give it one: only claim commands change owners and epochs. A
   * claim without a pool is a fact like any other.
   */
  static final class ClaimRule {
    private ClaimRule() {}

    /** Why {@code after} may not replace {@code before}. */
    static Optional<Refusal> putRefusal(
        View view, Optional<Fact> before, Fact after, String field) {
      Key key = after.key();
      Optional<Refusal> unreadable = RecordRule.putRefusal(key, after.body(), field);
      Optional<PoolRecord> pool = unreadable.isPresent() ? Optional.empty() : pool(view, key);
      if (pool.isEmpty()) {
        return unreadable;
      }
      if (after.lease().isPresent()) {
        return invalid(
            field + "lease", "is set, and a claim of a pool is bound by those who own it");
      }
      PoolRange range = pool.get().range();
      if (!(range instanceof ListedItems) && range.index(Pools.itemOf(key)).isEmpty()) {
        return invalid(field + "key", "names no item of the range of its pool");
      }
      return ownedRefusal(view, before, field + "key")
          .or(() -> bodyRefusal(before.map(Pools::claim), Pools.claim(after), field + "body."));
    }

    private static Optional<PoolRecord> pool(View view, Key key) {
      return Pools.poolOf(key).flatMap(name -> Pools.record(view, name));
    }

    private static Optional<Refusal> ownedRefusal(View view, Optional<Fact> fact, String field) {
      return fact.filter(standing -> Pools.claim(standing).isOwned())
          .map(standing -> owned(view, standing, field));
    }

    private static Optional<Refusal> bodyRefusal(
        Optional<ClaimRecord> before, ClaimRecord after, String field) {
      if (after.isOwned()) {
        return invalid(
            field + "state", "is " + after.state() + ", which only a command of claims makes it");
      }
      boolean keepsOwner =
          after.state() == ClaimRecord.State.RETIRED
              && before.isPresent()
              && before.get().owner().equals(after.owner());
      if (!after.owner().isEmpty() && !keepsOwner) {
        return invalid(field + "owner", "is set, and nobody owns what is " + after.state());
      }
      if (after.drainMillis() != 0) {
        return invalid(field + "drain_millis", "is set, and goes with DRAINING only");
      }
      if (after.epoch() < 0) {
        return invalid(field + "epoch", "is more than " + Long.MAX_VALUE);
      }
      return before.isPresent() && before.get().epoch() != after.epoch()
          ? invalid(
              field + "epoch",
              "is " + after.epoch() + ", and the claim stands at " + before.get().epoch())
          : Optional.empty();
    }

    /** Why {@code claim} may not be deleted. */
    static Optional<Refusal> deleteRefusal(View view, Fact claim, String field) {
      return pool(view, claim.key()).isEmpty()
          ? Optional.empty()
          : ownedRefusal(view, Optional.of(claim), field);
    }

    /**
     * Refuses because {@code claim} has an owner. Names the owner if the caller may read the claim.
     */
    static Refusal owned(View view, Fact claim, String field) {
      ClaimRecord record = Pools.claim(claim);
      SortedMap<String, String> details = new TreeMap<>();
      details.put(Refusal.HOLDER, record.owner());
      details.put(Refusal.EPOCH, Long.toString(record.epoch()));
      Optional<Fact> lease = claim.lease().flatMap(ref -> view.fact(ref.key()));
      lease.ifPresent(held -> {
        details.put(Refusal.HOLDER, Leases.record(held).holder());
        details.put(Refusal.TOKEN, Long.toString(held.modRevision()));
      });
      String by = " by " + record.owner();
      if (!CommandRights.mayRead(view, claim.key())) {
        details.remove(Refusal.HOLDER);
        by = "";
      }
      return new Refusal(
          Reason.LEASE_HELD,
          field,
          claim.key() + " is owned" + by + " at epoch " + record.epoch(),
          details);
    }

    private static Optional<Refusal> invalid(String field, String message) {
      return Optional.of(Refusal.of(Reason.INVALID_FIELD, field, field + " " + message));
    }
  }

  /** A native put of the kind {@code stele-etcd} must name a key that etcd clients can see. */
  static final class EtcdRule {
    private EtcdRule() {}

    static Optional<Refusal> putRefusal(View view, Key key, String field) {
      // An export contains the marker, and must be importable.
      if (!view.meta().hasEtcd() || EtcdKeys.isCanonical(key) || key.equals(EtcdKeys.MARKER)) {
        return Optional.empty();
      }
      // The leader adds the node that such a fact describes.
      if (view.meta().featureLevel() >= FeatureLevels.ETCD_MEMBERS
          && key.toString().startsWith(EtcdKeys.MEMBER_PREFIX)
          && view.granted(view.caller()).cluster(Access.WRITE) != Rights.Verdict.REFUSED) {
        return Optional.empty();
      }
      return Optional.of(
          Refusal.of(
              Reason.INVALID_FIELD,
              field,
              field
                  + " "
                  + key
                  + " does not encode an etcd key: for example, /a b is stele-etcd/=/=a!20b"));
    }
  }

  /**
   * Members and claims must have bodies that the core can decode. The end of a lease has to change
   * them, and it can't be refused.
   */
  static final class RecordRule {
    private RecordRule() {}

    static Optional<Refusal> putRefusal(Key key, Bytes body, String field) {
      try {
        switch (key.kind()) {
          case KindNames.MEMBER -> MemberCodec.decode(body);
          case KindNames.CLAIM -> ClaimCodec.decode(body);
          default -> {
            return Optional.empty();
          }
        }
        return Optional.empty();
      } catch (MalformedException e) {
        String name = field + "body";
        return Optional.of(
            Refusal.of(
                Reason.INVALID_FIELD, name, name + " is no " + key.kind() + ": " + e.getMessage()));
      }
    }
  }
}
