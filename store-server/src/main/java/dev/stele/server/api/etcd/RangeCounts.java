// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import java.util.Optional;
import java.util.function.ToLongFunction;

/**
 * Counts the keys that follow a page. Every page reports that count, so a paged list would take
 * quadratic time. The state at a position never changes, so a later page only subtracts the keys
 * since an earlier one, even if other nodes served the pages in between. Thread-safe.
 */
final class RangeCounts {
  /** The heap budget for lists in progress. */
  static final int MAX_BYTES = 256 << 10;

  private static final int ENTRY_BYTES = 256;

  private record Listing(Position position, Bytes to) {}

  private record Rest(Bytes from, long count) {}

  private final Cache<Listing, Rest> recent =
      CacheBuilder.newBuilder()
          .concurrencyLevel(1)
          .maximumWeight(MAX_BYTES)
          .weigher(
              (Listing list, Rest rest) -> ENTRY_BYTES + list.to().length() + rest.from().length())
          .build();

  /**
   * @param range has an upper bound
   * @param scan counts the keys of a range just before {@code position}
   */
  long count(Position position, KeyRange range, ToLongFunction<KeyRange> scan) {
    Listing list = new Listing(position, range.to().orElseThrow());
    Rest earlier = recent.getIfPresent(list);
    long count =
        earlier != null && earlier.from().compareTo(range.from()) <= 0
            ? earlier.count()
                - scan.applyAsLong(new KeyRange(earlier.from(), Optional.of(range.from())))
            : scan.applyAsLong(range);
    recent.put(list, new Rest(range.from(), count));
    return count;
  }
}
