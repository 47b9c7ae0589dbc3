// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.view.Need;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** What the permissions of a watch depend on. */
public record OpenWatch(Principal caller, List<KeyRange> ranges, Optional<WatcherName> watcher) {
  /** The permissions that it needs. */
  public List<Need> needs() {
    List<Need> needs = new ArrayList<>();
    ranges.forEach(range -> needs.add(new Need.OfRange(Access.READ, range)));
    watcher.ifPresent(it -> needs.add(new Need.OfWatcher(Access.WRITE, it.name())));
    return needs;
  }
}
