// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Queue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A queue in which callers take turns, and the items of each caller stay in order. A caller that is
 * {@link #charge charged} for its work skips one turn per quantum, so callers get equal shares of
 * that work (deficit round robin, with costs that are known only afterwards). Charges are forgotten
 * whenever nothing waits. Not thread-safe.
 *
 * @param <K> identifies a caller
 */
public final class FairQueue<K, T> {
  private final long quantum;

  /** In the order of their next turns. Each has items, or a debt. */
  private final Map<K, Flow<T>> flows = new LinkedHashMap<>();

  private int size;

  private static final class Flow<T> {
    final Queue<T> items = new ArrayDeque<>(2);
    long debt;
  }

  /** Plain round robin, for items of equal cost. */
  public FairQueue() {
    this(Long.MAX_VALUE);
  }

  /**
   * @param quantum the cost of about one cheap item
   */
  public FairQueue(long quantum) {
    if (quantum < 1) {
      throw new IllegalArgumentException("quantum must be positive, but is " + quantum);
    }
    this.quantum = quantum;
  }

  public int size() {
    return size;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  public void add(K caller, T item) {
    flows.computeIfAbsent(caller, any -> new Flow<>()).items.add(item);
    size++;
  }

  /** Records the cost of an item that {@code caller} was served. */
  public void charge(K caller, long cost) {
    if (size > 0) {
      flows.computeIfAbsent(caller, any -> new Flow<>()).debt += cost;
    }
  }

  /** Removes the next item. Returns null if there is none. */
  public @Nullable T poll() {
    while (size > 0) {
      K caller = flows.keySet().iterator().next();
      Flow<T> flow = flows.remove(caller);
      if (flow.debt >= quantum) {
        flow.debt -= quantum;
        flows.put(caller, flow);
      } else if (!flow.items.isEmpty()) {
        return serve(caller, flow);
      }
    }
    return null;
  }

  /** The first item of the next caller whose first item is {@code wanted}, whatever its debt. */
  public @Nullable T peek(Predicate<T> wanted) {
    for (Flow<T> flow : flows.values()) {
      T first = flow.items.peek();
      if (first != null && wanted.test(first)) {
        return first;
      }
    }
    return null;
  }

  /** Removes the first item of {@code caller}, which must have one. That uses its turn. */
  public T take(K caller) {
    return serve(caller, flows.remove(caller));
  }

  private T serve(K caller, Flow<T> flow) {
    T item = flow.items.remove();
    if (--size == 0) {
      flows.clear();
    } else if (!flow.items.isEmpty() || flow.debt > 0) {
      flows.put(caller, flow);
    }
    return item;
  }

  /** Removes the items that are {@code unwanted}, and tests each once. */
  public void removeIf(Predicate<T> unwanted) {
    for (Iterator<Flow<T>> all = flows.values().iterator(); all.hasNext(); ) {
      Flow<T> flow = all.next();
      size -= flow.items.size();
      flow.items.removeIf(unwanted);
      size += flow.items.size();
      if (flow.items.isEmpty() && flow.debt == 0) {
        all.remove();
      }
    }
    if (size == 0) {
      flows.clear();
    }
  }
}
