// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.common.AccessGuard;
import dev.stele.server.common.CallerHistory;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.Need;
import dev.stele.server.port.StateStore;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Checks before each message whether the caller of a watch may still read what it watches.
 *
 * <p>The check uses the newest state that this node has applied. A node applies entries in order,
 * and sends only changes that it has applied. So when it sends a change, it knows every revocation
 * before that change. Used by one thread at a time.
 */
final class WatchRights {
  private static final long NEVER = -1;

  private final Principal caller;
  private final List<KeyRange> ranges;
  private final Optional<WatcherName> watcher;
  private final StateStore store;
  private final AccessGuard accesses;

  /** Whether the watch targets the permissions themselves. Any other watch omits them. */
  private final boolean seesPermissions;

  /** The revision of the permissions at which the watch was last authorized. */
  private long allowedSince = NEVER;

  /** The caller's rights at that revision. */
  private @Nullable Rights rights;

  /** Whether only the mode {@code observe} let it continue at that revision. */
  private boolean observed;

  WatchRights(
      Principal caller,
      List<KeyRange> ranges,
      Optional<WatcherName> watcher,
      WatchContext context) {
    this.caller = caller;
    this.ranges = ranges;
    this.watcher = watcher;
    this.store = context.store();
    this.accesses = context.accesses();
    this.seesPermissions = ranges.stream().anyMatch(Permissions::isInside);
  }

  /** Why the caller may not have this watch any more. Empty if it may. */
  Optional<WatchError> refusal() {
    StoreMeta meta = store.meta();
    if (!meta.hasPermissions() || meta.authRevision() == 0) {
      // No permission has ever been written, so every watch may continue.
      return Optional.empty();
    }
    Rights known = rights;
    if (known == null || meta.authRevision() != allowedSince) {
      return evaluate();
    }
    if (observed) {
      accesses.observedMessage();
    }
    return stale(known);
  }

  /** Any thread may call this. */
  OpenWatch describe() {
    return new OpenWatch(caller, ranges, watcher);
  }

  /** Records a watch that may have lacked a permission until now, although it was idle. */
  void ended() {
    CallerHistory history = accesses.history();
    if (history.isObserving() && (observed || allowedSince != store.meta().authRevision())) {
      history.rights().add(caller, describe().needs());
    }
  }

  /** The caller's share, once the watch was authorized. */
  Share share() {
    return rights == null ? Share.EXEMPT : Share.of(caller.name(), rights);
  }

  private Optional<WatchError> stale(Rights known) {
    return accesses.isTooStaleFor(known)
        ? Optional.of(WatchError.of(Reason.NO_QUORUM, "", AccessGuard.STALE))
        : Optional.empty();
  }

  private Optional<WatchError> evaluate() {
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      Rights now = snapshot.rights(caller);
      observed = false;
      for (KeyRange range : ranges) {
        String why = why(now, "read all of the range from '" + range.from() + "'");
        if (refuses(now.range(Access.READ, range), new Need.OfRange(Access.READ, range), why)) {
          return refusal("create.selector", why);
        }
      }
      if (watcher.isPresent()) {
        String name = watcher.get().name();
        String why = why(now, "report as watcher " + name);
        if (refuses(now.watcher(Access.WRITE, name), new Need.OfWatcher(Access.WRITE, name), why)) {
          return refusal("create.watcher", why);
        }
      }
      rights = now;
      allowedSince = snapshot.meta().authRevision();
      return stale(now);
    }
  }

  private boolean refuses(Rights.Verdict verdict, Need need, String why) {
    observed |= verdict == Rights.Verdict.OBSERVED;
    return accesses.refuses(verdict, caller, need, () -> why);
  }

  private String why(Rights now, String what) {
    return now.explain(caller.name() + " may not " + what);
  }

  private Optional<WatchError> refusal(String field, String why) {
    return Optional.of(new WatchError(Reason.FORBIDDEN, field, why, 0, caller.permissionCause()));
  }

  /** Whether the watch leaves out the changes of {@code key}, although it selects them. */
  boolean leavesOut(Key key) {
    return !seesPermissions
        && store.meta().authRevision() != 0
        && key.kind().equals(KindNames.AUTH);
  }
}
