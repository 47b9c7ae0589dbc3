// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * Rows of one type in memory, with their older versions. One thread writes. Any thread reads as of
 * a stamp, which it must have received after the rows of that stamp were written.
 *
 * <p>Each key has a list of versions, newest first, each with the stamp of the entry that wrote it.
 * A reader skips the versions that are younger than its own stamp (as in Reed, "Naming and
 * Synchronization in a Decentralized Computer System", 1978). So neither side ever waits or copies.
 * When a key is written again, versions that no reader can ask for any more are removed.
 *
 * <p>Writers need no order, and few readers do. So the writer only records which keys are new, and
 * the first reader that needs an order sorts them in. A put therefore costs a lookup in a hash
 * table, not in a tree.
 */
final class VersionedRows<K extends Comparable<? super K>, V> {
  private final ConcurrentHashMap<K, Cell<K, V>> cells;
  private final ConcurrentLinkedQueue<Cell<K, V>> unordered = new ConcurrentLinkedQueue<>();
  private final ConcurrentSkipListMap<K, Cell<K, V>> ordered = new ConcurrentSkipListMap<>();

  /**
   * @param expected number of keys to reserve space for
   */
  VersionedRows(int expected) {
    cells = new ConcurrentHashMap<>(expected);
  }

  /**
   * Stores {@code value} as the version of {@code key} from {@code stamp} on.
   *
   * @param stamp not lower than that of any earlier put
   * @param onlyLatestIsRead whether no current or future reader uses a stamp earlier than that of
   *     the last entry
   * @return the replaced value; null if there was none here
   */
  @Nullable V put(K key, V value, long stamp, boolean onlyLatestIsRead) {
    return put(key, value, false, stamp, onlyLatestIsRead);
  }

  /**
   * @param creates whether the key had no value before, here or below
   */
  @Nullable V put(K key, V value, boolean creates, long stamp, boolean onlyLatestIsRead) {
    Cell<K, V> cell = cells.get(key);
    if (cell == null) {
      cell = new Cell<>(key, creates, new Version<>(value, stamp, null));
      cells.put(key, cell);
      unordered.add(cell);
      return null;
    }
    Version<V> head = cell.head;
    // Nobody reads between two puts of the same entry.
    Version<V> below = head.stamp == stamp ? head.below : head;
    if (onlyLatestIsRead && below != null) {
      below.below = null;
    }
    cell.head = new Version<>(value, stamp, below);
    return head.value;
  }

  /** Whether the first put of {@code key}, which is here, created it. */
  boolean isNew(K key) {
    return cells.get(key).isNew;
  }

  /** The value of {@code key} as of {@code stamp}. Null if it is not here. */
  @Nullable V at(K key, long stamp) {
    Cell<K, V> cell = cells.get(key);
    return cell == null ? null : cell.at(stamp);
  }

  /**
   * All cells in the order of their keys, for reading. Some may have no value as of a given stamp.
   */
  NavigableMap<K, Cell<K, V>> ordered() {
    if (!unordered.isEmpty()) {
      order();
    }
    return ordered;
  }

  private synchronized void order() {
    for (Cell<K, V> cell = unordered.peek(); cell != null; cell = unordered.peek()) {
      ordered.put(cell.key, cell);
      // Remove the key only now: a thread that finds no unsorted key may rely on all being
      // sorted.
      unordered.remove();
    }
  }

  /** All cells in the order of their keys. Only after the last write. */
  List<Cell<K, V>> sorted() {
    List<Cell<K, V>> sorted = new ArrayList<>(cells.values());
    sorted.sort(Comparator.comparing(Cell::key));
    return sorted;
  }

  /** The number of keys. */
  int size() {
    return cells.size();
  }

  boolean isEmpty() {
    return cells.isEmpty();
  }

  /** A key with its versions. */
  static final class Cell<K, V> {
    private final K key;
    private final boolean isNew;
    private volatile Version<V> head;

    private Cell(K key, boolean isNew, Version<V> head) {
      this.isNew = isNew;
      this.key = key;
      this.head = head;
    }

    K key() {
      return key;
    }

    V newest() {
      return head.value;
    }

    /** The value as of {@code stamp}. Null if it is not here. */
    @Nullable V at(long stamp) {
      Version<V> version = head;
      while (version != null && version.stamp > stamp) {
        version = version.below;
      }
      return version == null ? null : version.value;
    }
  }

  /** A value with the versions that it replaced. */
  private static final class Version<V> {
    private final V value;
    private final long stamp;
    private @Nullable Version<V> below;

    Version(V value, long stamp, @Nullable Version<V> below) {
      this.value = value;
      this.stamp = stamp;
      this.below = below;
    }
  }
}
