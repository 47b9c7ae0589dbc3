// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.AccessGuard;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.CommandRights.Objection;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.EtcdLeaseRights;
import dev.stele.server.port.Caller;
import dev.stele.server.port.StateStore.Snapshot;
import java.util.Collection;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Refuses unauthorized reads. The check uses the snapshot that serves the read, which has the
 * permissions that match its data. So a read is never checked against newer or older rules than
 * those in effect when its response was current.
 *
 * <p>The refusals contain only what the caller asked for.
 */
public final class CallRights {
  private final AccessGuard accesses;

  CallRights(AccessGuard accesses) {
    this.accesses = accesses;
  }

  /**
   * Requires that the caller may read {@code key}.
   *
   * @param field of the request that names the key
   */
  public void requireRead(Snapshot snapshot, Call call, Key key, String field) {
    require(snapshot, call.caller(), Access.READ, key, field);
  }

  /** Requires that the caller may renew {@code lease}. */
  public void requireRenewal(Snapshot snapshot, Call call, LeaseRef lease) {
    requireRenewal(snapshot, call.caller(), lease);
    Caller relay = call.source().relay();
    if (relay != null) {
      requireRenewal(snapshot, relay, lease);
    }
  }

  private void requireRenewal(Snapshot snapshot, Caller who, LeaseRef lease) {
    if (snapshot.meta().hasTenants()) {
      Principal caller = who.principal();
      if (EtcdLeaseRights.isCoveredByTenant(
          snapshot, caller, rights(snapshot, caller), lease.name())) {
        return;
      }
    }
    require(snapshot, who, Access.WRITE, lease.key(), "lease");
    if (lease.name().startsWith(EtcdKeys.LEASE_PREFIX)) {
      Principal caller = who.principal();
      Rights rights = snapshot.rights(caller);
      Verdict verdict = EtcdLeaseRights.of(snapshot, caller, rights, lease.name());
      require(rights, verdict, caller, "lease", () -> EtcdLeaseRights.missing(lease.name()));
    }
  }

  private void require(Snapshot snapshot, Caller who, Access access, Key key, String field) {
    if (snapshot.meta().hasPermissions()) {
      Principal caller = who.principal();
      Rights rights = rights(snapshot, caller);
      require(rights, rights.key(access, key), caller, field, () -> access.verb() + key);
    }
  }

  /** Requires that the caller may read all keys that can be in {@code range}. */
  public void requireRead(Snapshot snapshot, Call call, KeyRange range) {
    require(snapshot, call, Access.READ, range);
  }

  /** Requires that the caller has {@code access} to all keys that can be in {@code range}. */
  public void require(Snapshot snapshot, Call call, Access access, KeyRange range) {
    if (snapshot.meta().hasPermissions()) {
      Principal caller = call.caller().principal();
      Rights rights = rights(snapshot, caller);
      require(
          rights,
          rights.range(access, range),
          caller,
          "",
          () -> access.verb() + "all of the range from '" + range.from() + "'");
    }
  }

  /** The rights of {@code caller}, provided that this node's permissions are not too stale. */
  private Rights rights(Snapshot snapshot, Principal caller) {
    Rights rights = snapshot.rights(caller);
    if (accesses.isTooStaleFor(rights)) {
      throw new RefusedException(Failure.of(Reason.NO_QUORUM, AccessGuard.STALE));
    }
    return rights;
  }

  /**
   * Requires that the caller may read the reports of {@code watchers}, or of all if there are none.
   */
  public void requireWatchers(Snapshot snapshot, Call call, Collection<String> watchers) {
    if (!snapshot.meta().hasPermissions()) {
      return;
    }
    Principal caller = call.caller().principal();
    Rights rights = rights(snapshot, caller);
    String field = "expected";
    if (watchers.isEmpty()) {
      Verdict verdict = rights.allWatchers(Access.READ);
      require(rights, verdict, caller, field, () -> "read the reports of all watchers");
    }
    for (String watcher : watchers) {
      Verdict verdict = rights.watcher(Access.READ, watcher);
      require(rights, verdict, caller, field, () -> "read the reports of watcher " + watcher);
    }
  }

  /** Requires that {@code caller} may do all of {@code txn}, which only reads. */
  public void requireReads(Snapshot snapshot, Principal caller, Command txn) {
    Optional<Refusal> refusal = refusal(snapshot, caller, txn);
    if (refusal.isPresent()) {
      throw new RefusedException(Failure.of(refusal.get()));
    }
  }

  /**
   * Why {@code caller} may not do {@code write}. Empty if it may. The check in the log is
   * authoritative; this one only keeps refused writes out of the log.
   */
  Optional<Refusal> refusal(Snapshot snapshot, Principal caller, Command write) {
    return new CallerCommand(caller, write)
        .objection(snapshot)
        .filter(found -> accesses.refuses(found.verdict(), caller.name(), found.refusal()::message))
        .map(Objection::refusal);
  }

  /**
   * Why {@code relay} may not forward {@code write}. The log knows only the caller, so this check
   * is final.
   */
  Optional<Refusal> relayRefusal(Snapshot snapshot, Caller relay, Command write) {
    for (Footprint.Step step : write.footprint().all()) {
      if (step.kind().equals(KindNames.AUTH) && !(step instanceof Footprint.ReadStep)) {
        return Optional.of(
            Refusal.of(
                Reason.FORBIDDEN,
                "",
                "a relay does not forward changes to permissions: send them to a node"));
      }
    }
    return refusal(snapshot, relay.principal(), write);
  }

  private void require(
      Rights rights, Verdict verdict, Principal caller, String field, Supplier<String> what) {
    Supplier<String> why = () -> rights.explain(caller.name() + " may not " + what.get());
    if (accesses.refuses(verdict, caller.name(), why)) {
      throw new RefusedException(Reason.FORBIDDEN, field, why.get());
    }
  }
}
