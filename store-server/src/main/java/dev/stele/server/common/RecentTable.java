// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Remembers when each key was last seen, within a size and an age. A full table drops its oldest
 * rows, and knows for how long it is still complete. Not thread-safe.
 */
final class RecentTable<K, V> {
  static final int BYTES_MAX = 1 << 20;

  private final Ticker ticker;

  /** The oldest first. */
  private final Map<K, Row<K, V>> rows = new LinkedHashMap<>();

  private long bytes;
  private boolean hasLost;
  private long lostNanos;

  record Row<K, V>(K key, V value, long seenNanos, int bytes) {}

  RecentTable(Ticker ticker) {
    this.ticker = ticker;
  }

  @Nullable V get(K key) {
    Row<K, V> row = rows.get(key);
    return row == null ? null : row.value();
  }

  /** Records that {@code key} is seen now. {@code size} estimates the heap of the row. */
  void put(K key, V value, int size) {
    Row<K, V> replaced = rows.remove(key);
    rows.put(key, new Row<>(key, value, ticker.nanos(), size));
    bytes += size - (replaced == null ? 0 : replaced.bytes());
    while (bytes > BYTES_MAX) {
      Row<K, V> oldest = rows.values().iterator().next();
      rows.remove(oldest.key());
      bytes -= oldest.bytes();
      lost(oldest.seenNanos());
    }
  }

  /** Records that something was dropped that had been seen at {@code seenNanos}. */
  void lost(long seenNanos) {
    if (!hasLost || seenNanos - lostNanos > 0) {
      hasLost = true;
      lostNanos = seenNanos;
    }
  }

  /** Whether it has all that was seen in the last {@code period}. */
  boolean covers(Duration period) {
    return !hasLost || ticker.nanos() - lostNanos > period.toNanos();
  }

  /** Visits the rows that were seen in the last {@code period}. */
  void forEach(Duration period, Consumer<Row<K, V>> visitor) {
    long now = ticker.nanos();
    rows.values().stream()
        .filter(row -> now - row.seenNanos() <= period.toNanos())
        .forEach(visitor);
  }

  /** Drops the rows that no period includes. */
  void expire() {
    long now = ticker.nanos();
    for (Iterator<Row<K, V>> all = rows.values().iterator(); all.hasNext(); ) {
      Row<K, V> row = all.next();
      if (now - row.seenNanos() <= CallerHistory.PERIOD_MAX.toNanos()) {
        return;
      }
      all.remove();
      bytes -= row.bytes();
    }
  }
}
