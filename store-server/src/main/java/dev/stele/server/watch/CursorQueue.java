// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Position;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Readers that wait for a scan of history, grouped by their cursors. One thread at a time uses it.
 *
 * <p>Every second scan starts at the oldest cursor, so that it overtakes other readers and takes
 * them along. The others start at the cursor that has waited longest, so that none starves.
 */
final class CursorQueue<T> {
  private final Map<Position, List<T>> byArrival = new LinkedHashMap<>();
  private final TreeSet<Position> cursors = new TreeSet<>();
  private boolean oldestFirst;

  void add(Position cursor, T reader) {
    List<T> group = byArrival.get(cursor);
    if (group == null) {
      group = new ArrayList<>(1);
      byArrival.put(cursor, group);
      cursors.add(cursor);
    }
    group.add(reader);
  }

  boolean isEmpty() {
    return cursors.isEmpty();
  }

  /** Chooses the cursor at which the next scan starts. The queue must not be empty. */
  Position nextStart() {
    oldestFirst = !oldestFirst;
    return oldestFirst ? cursors.first() : byArrival.keySet().iterator().next();
  }

  /** The first cursor after {@code position}. */
  @Nullable Position after(Position position) {
    return cursors.higher(position);
  }

  /** Removes and returns the readers at {@code cursor}, which must have some. */
  List<T> take(Position cursor) {
    cursors.remove(cursor);
    return Objects.requireNonNull(byArrival.remove(cursor));
  }
}
