// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The rights that were revoked in the mode {@code observe}. Allowed calls are not recorded, so it
 * is unknown whether a caller depends on them. Thread-safe.
 */
public final class LostRights {
  /** Versions share most of their heap, which is hard to measure, so their number is limited. */
  private static final int VERSIONS_MAX = 32;

  /** The permissions before each change that revoked a right, by the revision of that change. */
  private final RecentTable<Long, Permissions> versions;

  LostRights(Ticker ticker) {
    versions = new RecentTable<>(ticker);
  }

  /** Records that the permissions changed at {@code revision}. */
  public synchronized void changed(long revision, Permissions before, Permissions after) {
    if (!after.lostSince(before).isEmpty()) {
      versions.put(revision, before, RecentTable.BYTES_MAX / VERSIONS_MAX);
    }
  }

  /** What each name has lost in the last {@code period}, and does not have {@code now}. */
  public SortedMap<String, SortedSet<String>> within(Duration period, Permissions now) {
    List<Permissions> recent = new ArrayList<>();
    synchronized (this) {
      versions.forEach(period, row -> recent.add(row.value()));
    }
    SortedMap<String, SortedSet<String>> lost = new TreeMap<>();
    for (Permissions earlier : recent) {
      now.lostSince(earlier)
          .forEach((name, rights) ->
              lost.computeIfAbsent(name, first -> new TreeSet<>()).addAll(rights));
    }
    // Only now, because a caller that was shut out at the time of its loss may have returned.
    lost.keySet().removeIf(name -> !now.mayCall(name));
    return lost;
  }

  /** Whether no change of the last {@code period} was dropped for lack of space. */
  public synchronized boolean covers(Duration period) {
    return versions.covers(period);
  }

  synchronized void expire() {
    versions.expire();
  }
}
