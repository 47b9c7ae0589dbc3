// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.common.AccessGuard;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.StateStore;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Whether the caller of a watch may still have what it watches. It is asked before each message.
 *
 * <p>The newest state that this node has applied decides. A node applies entries in order, and
 * sends only changes that it has applied. So when it sends a change, it knows each revocation
 * before that change. One thread at a time uses this.
 */
final class WatchRights {
  private static final long NEVER = -1;

  private final Principal caller;
  private final List<KeyRange> ranges;
  private final Optional<WatcherName> watcher;
  private final StateStore store;
  private final AccessGuard accesses;

  /** Whether the watch is about the permissions themselves. Any other watch leaves them out. */
  private final boolean seesPermissions;

  /** The last change of permissions by which the watch was allowed. */
  private long allowedSince = NEVER;

  /** What the caller may do since then. */
  private @Nullable Rights rights;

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
      // Nobody has ever written a permission: every watch may go on.
      return Optional.empty();
    }
    Rights known = rights;
    if (known == null || meta.authRevision() != allowedSince) {
      return judge();
    }
    return stale(known);
  }

  private Optional<WatchError> stale(Rights known) {
    return accesses.isTooStaleFor(known)
        ? Optional.of(WatchError.of(Reason.NO_QUORUM, "", AccessGuard.STALE))
        : Optional.empty();
  }

  private Optional<WatchError> judge() {
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      Rights now = snapshot.rights(caller);
      for (KeyRange range : ranges) {
        String why = why(now, "read all of the range from '" + range.from() + "'");
        if (accesses.refuses(now.range(Access.READ, range), caller.name(), () -> why)) {
          return refusal("create.selector", why);
        }
      }
      if (watcher.isPresent()) {
        String name = watcher.get().name();
        String why = why(now, "report as watcher " + name);
        if (accesses.refuses(now.watcher(Access.WRITE, name), caller.name(), () -> why)) {
          return refusal("create.watcher", why);
        }
      }
      rights = now;
      allowedSince = snapshot.meta().authRevision();
      return stale(now);
    }
  }

  private String why(Rights now, String what) {
    return now.explain(caller.name() + " may not " + what);
  }

  private static Optional<WatchError> refusal(String field, String why) {
    return Optional.of(WatchError.of(Reason.FORBIDDEN, field, why));
  }

  /** Whether the watch leaves out the changes of {@code key}, although it selects them. */
  boolean leavesOut(Key key) {
    return !seesPermissions
        && store.meta().authRevision() != 0
        && key.kind().equals(KindNames.AUTH);
  }
}
