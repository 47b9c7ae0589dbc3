// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.propose.ProposedEntry;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The entries that this leader has appended, and that have no outcome yet. Thread-safe. */
final class AppendedEntries {
  private final Deque<Appended> entries = new ArrayDeque<>();

  private record Appended(long index, ProposedEntry batch) {}

  /** Call this in log order, before the entry can be applied. */
  synchronized void add(long index, ProposedEntry batch) {
    entries.add(new Appended(index, batch));
  }

  /** Removes the entry that is being applied. Returns null if no caller here waits for it. */
  synchronized @Nullable ProposedEntry take(long term, long index) {
    Appended oldest = entries.peek();
    return oldest != null && oldest.index() == index && oldest.batch().stamp().term() == term
        ? entries.remove().batch()
        : null;
  }

  /** The entries may still be committed, but this node will not report their results. */
  void failAll(String why) {
    List<Appended> lost;
    synchronized (this) {
      lost = List.copyOf(entries);
      entries.clear();
    }
    lost.forEach(entry -> entry.batch().failed(why));
  }
}
