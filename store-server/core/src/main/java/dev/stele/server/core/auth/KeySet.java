// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A set of keys or names, as sorted ranges that neither overlap nor touch. Immutable. */
final class KeySet {
  /**
   * Greater than every key and every name, because they are UTF-8. Used as the end of unbounded
   * ranges.
   */
  static final Bytes END = Bytes.wrap(new byte[] {(byte) 0xff});

  private final Bytes[] from;
  private final Bytes[] to;

  private KeySet(Bytes[] from, Bytes[] to) {
    this.from = from;
    this.to = to;
  }

  /** The keys that are in any of {@code ranges}. */
  static KeySet of(List<KeyRange> ranges) {
    List<Bytes> starts = new ArrayList<>();
    List<Bytes> ends = new ArrayList<>();
    for (KeyRange range : ranges.stream().sorted(Comparator.comparing(KeyRange::from)).toList()) {
      Bytes end = range.to().orElse(END);
      int last = ends.size() - 1;
      if (last >= 0 && range.from().compareTo(ends.get(last)) <= 0) {
        ends.set(last, max(ends.get(last), end));
      } else if (range.from().compareTo(end) < 0) {
        starts.add(range.from());
        ends.add(end);
      }
    }
    return new KeySet(starts.toArray(new Bytes[0]), ends.toArray(new Bytes[0]));
  }

  private static Bytes max(Bytes left, Bytes right) {
    return left.compareTo(right) >= 0 ? left : right;
  }

  /** The end of the range that contains {@code key}; null if the key is not in the set. */
  @Nullable Bytes endAround(Bytes key) {
    int low = 0;
    int high = from.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (from[middle].compareTo(key) <= 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low > 0 && key.compareTo(to[low - 1]) < 0 ? to[low - 1] : null;
  }

  /** Whether a key of {@code range} is in the set. */
  boolean overlaps(KeyRange range) {
    Bytes end = range.to().orElse(END);
    for (int i = 0; i < from.length && from[i].compareTo(end) < 0; i++) {
      if (to[i].compareTo(range.from()) > 0) {
        return true;
      }
    }
    return false;
  }

  boolean isEmpty() {
    return from.length == 0;
  }
}
