// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.lease.GrantedLeases.GrantedLease;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * The leases that are past their deadline, and wait for their expiry. The smallest go first, so
 * that a lock does not wait for a backlog of large leases. The last place of a full batch goes to
 * each size in turn, so that no lease starves.
 */
final class DueLeases {
  /** Measuring reads the store, and renewals wait meanwhile. */
  private static final int MAX_MEASURED_PER_BATCH = 2_048;

  /** Locks and sessions are so small that their number limits their work. */
  private static final long MAX_UNPACED_CHANGES = 4;

  private final ToLongFunction<GrantedLease> changes;
  private final Deque<GrantedLease> unmeasured = new ArrayDeque<>();
  private final NavigableMap<Long, Deque<GrantedLease>> bySize = new TreeMap<>();
  private long sizeInTurn;

  /**
   * @param changes the number of facts that the end of a lease changes
   */
  DueLeases(ToLongFunction<GrantedLease> changes) {
    this.changes = changes;
  }

  void add(GrantedLease held) {
    unmeasured.add(held);
  }

  /** Removes the next batch. Only its last lease and unpaced ones can exceed {@code maxChanges}. */
  List<GrantedLease> take(int maxLeases, long maxChanges) {
    for (int i = 0; i < MAX_MEASURED_PER_BATCH && !unmeasured.isEmpty(); i++) {
      GrantedLease held = unmeasured.remove();
      bySize.computeIfAbsent(changes.applyAsLong(held), size -> new ArrayDeque<>()).add(held);
    }
    List<GrantedLease> batch = new ArrayList<>();
    long left = maxChanges;
    while (!bySize.isEmpty()
        && batch.size() < maxLeases - 1
        && bySize.firstKey() <= Math.max(left, MAX_UNPACED_CHANGES)) {
      left -= bySize.firstKey();
      batch.add(remove(bySize.firstKey()));
    }
    if (!bySize.isEmpty() && maxChanges > 0) {
      Long larger = bySize.higherKey(sizeInTurn);
      sizeInTurn = larger == null ? bySize.firstKey() : larger;
      batch.add(remove(sizeInTurn));
    }
    return batch;
  }

  private GrantedLease remove(long size) {
    Deque<GrantedLease> leases = bySize.get(size);
    if (leases.size() == 1) {
      bySize.remove(size);
    }
    return leases.remove();
  }
}
