// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.StateStore;
import java.util.function.Predicate;

/**
 * The nodes that are barred from consensus, according to the permissions that this node has
 * applied. The check is local, so that nodes can hold an election while there is no leader.
 */
final class DeniedNodes implements Predicate<Principal> {
  private final StateStore store;
  private final Lifecycle lifecycle;
  private long revision;
  private volatile Permissions permissions = Permissions.NONE;

  DeniedNodes(StateStore store, Lifecycle lifecycle) {
    this.lifecycle = lifecycle;
    this.store = store;
    refresh();
  }

  /** Reloads the permissions if they have changed. One thread calls this periodically. */
  void refresh() {
    if (store.meta().authRevision() == revision) {
      return;
    }
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      permissions = snapshot.permissions();
      revision = snapshot.meta().authRevision();
    }
  }

  /** Any thread; never blocks. */
  @Override
  public boolean test(Principal node) {
    // A newcomer replays old denials, and may need the denied node to learn that they have ended.
    return permissions.isDenied(node) && !lifecycle.state().isNewcomer();
  }
}
