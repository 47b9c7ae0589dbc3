// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Bytes;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A cache that overflows stays within its limit, and what it keeps stays true. */
final class SegmentCacheTest {
  private static final int ROOM = 16;
  private static final long MAX_BYTES = ROOM * dense(0).heapBytes();

  private final SegmentCache cache = new SegmentCache(MAX_BYTES);

  @Test
  void adjacentCountsAreJoinedButNotAcrossGapsOrListedSegments() {
    for (int n = 0; n < 200; n++) {
      if (n != 50) {
        cache.add(List.of(n == 100 ? empty(n) : dense(n)));
      }
      assertThat(cache.heapBytes())
          .isLessThanOrEqualTo(MAX_BYTES)
          .isEqualTo(Arrays.stream(cache.segments()).mapToLong(Segment::heapBytes).sum());
    }

    int n = 0;
    for (Segment segment : cache.segments()) {
      n += n == 50 ? 1 : 0;
      assertThat(segment.from).isEqualTo(bound(n));
      assertThat(segment.isSparse()).isEqualTo(n == 100);
      // Each dense segment that was added has one fact.
      n += segment.isSparse() ? 1 : segment.facts;
      assertThat(segment.to).isEqualTo(bound(n));
      assertThat(segment.modified).isEqualTo(n - 1);
    }
    assertThat(n).isEqualTo(200);
  }

  @Test
  void theCacheStartsOverIfNothingCanBeJoined() {
    for (int n = 0; n < ROOM; n++) {
      cache.add(List.of(dense(2 * n)));
    }
    assertThat(cache.segments()).hasSize(ROOM);

    cache.add(List.of(dense(2 * ROOM)));
    assertThat(cache.segments()).isEmpty();
    assertThat(cache.heapBytes()).isZero();

    cache.add(List.of(dense(0)));
    assertThat(cache.segments()).hasSize(1);
  }

  private static Segment dense(int n) {
    return Segment.dense(bound(n), bound(n + 1), 1, n);
  }

  private static Segment empty(int n) {
    return Segment.sparse(bound(n), bound(n + 1), List.of(), n, n);
  }

  private static Bytes bound(int n) {
    return Bytes.utf8("k/" + (1_000 + n));
  }
}
