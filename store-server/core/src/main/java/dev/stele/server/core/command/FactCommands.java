// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Fingerprint;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Footprint.DeleteStep;
import dev.stele.server.core.model.Footprint.PutStep;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;

/** Commands that change single facts or ranges of them. */
public final class FactCommands {
  private FactCommands() {}

  /**
   * Puts one fact. The revision grows even if the body is equal to the old one, so that watchers
   * learn of every write.
   *
   * @param lease to bind the fact to; it must be held
   * @param guards leases that must all be held
   * @param unbinds whether the put may replace a bound fact without naming a lease. The fingerprint
   *     omits it, because a retry can cross the raise to {@link FeatureLevels#EXPLICIT_UNBINDING}
   */
  public record Put(
      Key key,
      Bytes body,
      Expect expect,
      Optional<LeaseRef> lease,
      List<LeaseRef> guards,
      boolean unbinds)
      implements ClientWrite {
    public Put {
      guards = List.copyOf(guards);
    }

    public Put(
        Key key, Bytes body, Expect expect, Optional<LeaseRef> lease, List<LeaseRef> guards) {
      this(key, body, expect, lease, guards, false);
    }

    @Override
    public Decision decide(View view, Stamp stamp) {
      ChangeSet changeSet = new ChangeSet(view);
      Optional<Refusal> refusal = refusal(view, changeSet);
      return refusal.isPresent()
          ? changeSet.refused(refusal.get())
          : changeSet.done(Written.of(changeSet.view().fact(key).orElseThrow()));
    }

    private Optional<Refusal> refusal(View view, ChangeSet changeSet) {
      Optional<Refusal> refusal = LeaseGuards.refusal(view, guards);
      if (refusal.isEmpty()) {
        refusal = expect.refusal(view, key);
      }
      return refusal.isPresent() ? refusal : changeSet.put(key, body, lease, unbinds, "");
    }

    @Override
    public void requirePermissions(CommandRights rights) {
      rights.key(Access.WRITE, key, "key");
      lease.ifPresent(bound -> rights.lease(Access.WRITE, bound.name(), "lease"));
      rights.guards(guards);
    }

    @Override
    public Footprint footprint() {
      PutStep step = new PutStep(key, body, "");
      return Footprint.of(List.of(step), step.addsData());
    }

    @Override
    public long fingerprint() {
      Fingerprint print = Fingerprint.of(101).add(key.bytes()).add(body);
      switch (expect) {
        case Expect.Anything _ -> print.add(0);
        case Expect.AtRevision(long revision) -> print.add(1).add(revision);
        case Expect.Absent _ -> print.add(2);
      }
      return addLeases(addLease(print, lease), guards).value();
    }

    @Override
    public List<String> auditedChanges(Result result) {
      return auditedPut(key);
    }

    @Override
    public long weight() {
      return Weight.ofWrite(key);
    }

    @Override
    public long sizeBytes() {
      return (long) key.bytes().length() + body.length();
    }

    @Override
    public int maxEntryBytes() {
      return EtcdKeys.contains(key) ? Limits.ETCD_ENTRY_MAX_BYTES : Limits.ENTRY_MAX_BYTES;
    }

    /**
     * The position of the fact after a put.
     *
     * @param revision of this put, which is also the store's revision
     * @param createRevision equal to {@code revision} if this put created the fact
     * @param version 1 if this put created the fact
     * @param timeMillis of this put; 0 if unknown
     */
    public record Written(long revision, long createRevision, long version, long timeMillis)
        implements Result {
      public Written(long revision, long createRevision, long version) {
        this(revision, createRevision, version, 0);
      }

      private static Written of(Fact fact) {
        return new Written(
            fact.modRevision(), fact.createRevision(), fact.version(), fact.timeMillis());
      }
    }
  }

  /**
   * Deletes the facts in a range. If there are none, the delete succeeds and the revision does not
   * grow.
   *
   * @param ifRevision only with the range of a single key: the revision at which its fact was last
   *     put
   * @param guards leases that must all be held
   */
  public record Delete(KeyRange range, OptionalLong ifRevision, List<LeaseRef> guards)
      implements ClientWrite {
    public Delete {
      guards = List.copyOf(guards);
    }

    @Override
    public Decision decide(View view, Stamp stamp) {
      Optional<Refusal> refusal =
          LeaseGuards.refusal(view, guards)
              .or(() -> DeleteReach.refusal(view, range, "target"))
              .or(() -> expectRefusal(view));
      if (refusal.isPresent()) {
        return Decision.refused(refusal.get(), view.meta());
      }
      ChangeSet changeSet = new ChangeSet(view);
      ChangeSet.Deletion deletion = changeSet.delete(range, "target");
      return deletion
          .refusal()
          .map(changeSet::refused)
          .orElseGet(
              () -> changeSet.done(new Deleted(changeSet.revisionAfter(), deletion.count())));
    }

    private Optional<Refusal> expectRefusal(View view) {
      if (ifRevision.isEmpty()) {
        return Optional.empty();
      }
      return new Expect.AtRevision(ifRevision.getAsLong()).refusal(view, Key.trusted(range.from()));
    }

    @Override
    public void requirePermissions(CommandRights rights) {
      rights.range(Access.WRITE, range, "target");
      rights.guards(guards);
    }

    @Override
    public Footprint footprint() {
      return Footprint.of(List.of(new DeleteStep(range, "target")), false);
    }

    @Override
    public long fingerprint() {
      return addLeases(addRange(Fingerprint.of(102), range).add(ifRevision.orElse(0)), guards)
          .value();
    }

    @Override
    public List<String> auditedChanges(Result result) {
      return auditedDelete(range, ((Deleted) result).count());
    }

    @Override
    public long weight() {
      return Weight.ofDelete(range);
    }

    @Override
    public long sizeBytes() {
      return range.from().length();
    }

    /** The number of deleted facts. {@code revision} did not grow if there were none. */
    public record Deleted(long revision, long count) implements Result {}
  }

  static Fingerprint addRange(Fingerprint print, KeyRange range) {
    print.add(range.from()).add(range.to().isPresent());
    return range.to().isPresent() ? print.add(range.to().get()) : print;
  }

  static Fingerprint addLease(Fingerprint print, Optional<LeaseRef> lease) {
    print.add(lease.isPresent());
    return lease.isPresent() ? lease.get().addTo(print) : print;
  }

  static Fingerprint addLeases(Fingerprint print, List<LeaseRef> leases) {
    print.add(leases.size());
    for (int i = 0; i < leases.size(); i++) {
      leases.get(i).addTo(print);
    }
    return print;
  }

  static List<String> auditedPut(Key key) {
    return key.kind().equals(KindNames.AUTH) ? List.of("put " + key) : List.of();
  }

  static List<String> auditedDelete(KeyRange range, long count) {
    return count > 0 && Permissions.isInside(range)
        ? List.of("delete " + count + " from " + range.from())
        : List.of();
  }

  /** Limits a delete to facts of one kind, and to kinds that clients may put and delete. */
  static final class DeleteReach {
    private DeleteReach() {}

    /**
     * Why a delete may not cover {@code range}. {@code field} is the field of the request that
     * named it.
     */
    static Optional<Refusal> refusal(View view, KeyRange range, String field) {
      String kind = Key.trusted(range.from()).kind();
      boolean insideOneKind =
          range.from().indexOf((byte) '/') > 0
              && range.to().map(to -> to.compareTo(endOf(kind)) <= 0).orElse(false);
      if (!insideOneKind) {
        return Optional.of(
            Refusal.of(Reason.INVALID_FIELD, field, "a delete stays inside one kind"));
      }
      if (Kinds.policy(view, kind).isEmpty()) {
        return Optional.of(
            Refusal.of(Reason.UNKNOWN_KIND, field, "kind " + kind + " takes no deletes"));
      }
      return Optional.empty();
    }

    private static Bytes endOf(String kind) {
      return Bytes.utf8(kind + "/").prefixEnd().orElseThrow();
    }
  }

  /**
   * Fencing: a write that names a lease and its token takes effect only while the lease is held
   * with that token.
   *
   * <p>A lease's fact is written only when the lease is acquired or handed over. So the revision of
   * that put is the token (decision 020).
   */
  static final class LeaseGuards {
    private LeaseGuards() {}

    static Optional<Refusal> refusal(View view, List<LeaseRef> guards) {
      for (int i = 0; i < guards.size(); i++) {
        Optional<Refusal> fenced = refusal(view, guards.get(i), "guards[" + i + "]");
        if (fenced.isPresent()) {
          return fenced;
        }
      }
      return Optional.empty();
    }

    static Optional<Refusal> refusal(View view, LeaseRef guard, String field) {
      long current = view.fact(guard.key()).map(Fact::modRevision).orElse(0L);
      if (current == guard.token()) {
        return Optional.empty();
      }
      String standing = current == 0 ? "nobody holds it" : "its token is " + current;
      boolean namesHolder =
          view.meta().featureLevel() >= FeatureLevels.FENCED_NAMES_HOLDER
              && CommandRights.mayRead(view, guard.key());
      return Optional.of(
          current != 0 && namesHolder
              ? heldByAnother(view.fact(guard.key()).orElseThrow(), guard, field)
              : Refusal.of(Reason.FENCED, field, message(guard, standing)));
    }

    /**
     * The refusal for a fenced caller. It names the current holder, as a refused acquisition does.
     */
    private static Refusal heldByAnother(Fact lease, LeaseRef guard, String field) {
      String holder = Leases.record(lease).holder();
      SortedMap<String, String> details = new TreeMap<>();
      details.put(Refusal.HOLDER, holder);
      details.put(Refusal.TOKEN, Long.toString(lease.modRevision()));
      String standing = holder + " holds it with token " + lease.modRevision();
      return new Refusal(Reason.FENCED, field, message(guard, standing), details);
    }

    private static String message(LeaseRef guard, String standing) {
      return "lease " + guard.name() + " is not held with token " + guard.token() + ": " + standing;
    }
  }
}
