// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RangeCountsTest {
  private final RangeCounts counts = new RangeCounts();
  private long scanned;

  /** At each revision, the keys are its multiples. */
  private static long keys(int revision, int from, int to) {
    return IntStream.range(from, to).filter(key -> key % revision == 0).count();
  }

  private long count(int revision, int from, int to) {
    return counts.count(
        Position.behind(revision),
        new KeyRange(key(from), Optional.of(key(to))),
        range -> {
          int first = range.from().at(0);
          int end = range.to().orElseThrow().at(0);
          scanned += end - first;
          return keys(revision, first, end);
        });
  }

  private static Bytes key(int number) {
    return Bytes.wrap(new byte[] {(byte) number});
  }

  @Test
  void interleavedListsGetExactCounts() {
    Random random = new Random(1);
    for (int i = 0; i < 5_000; i++) {
      int revision = 1 + random.nextInt(3);
      int to = 40 * (1 + random.nextInt(3));
      int from = random.nextInt(to + 1);
      assertThat(count(revision, from, to)).isEqualTo(keys(revision, from, to));
    }
  }

  @Test
  void pagingTakesLinearTime() {
    for (int from = 0; from < 120; from += 3) {
      assertThat(count(1, from, 120)).isEqualTo(120 - from);
    }
    assertThat(scanned).isLessThan(2 * 120);
  }

  @Test
  void oldListsAreEvicted() {
    for (int revision = 1; revision <= RangeCounts.MAX_BYTES / 100; revision++) {
      count(revision, 0, 10);
    }
    scanned = 0;
    count(1, 0, 10);
    assertThat(scanned).isEqualTo(10);
  }
}
