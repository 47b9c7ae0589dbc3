// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.LogPurger.ClosedFile;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** {@code LargeLogIT} tests the limit of segments with real processes. */
final class LogMemoryTest {
  private static final long MIB = 1 << 20;
  private static final LogMemory DEFAULT_HEAP = new LogMemory(256 * MIB);

  @Test
  void theConfigurationReferenceStatesTheLimits() {
    long heap = 256L << 20;
    assertThat(new LogMemory(heap).laggardEntries()).isBetween(115_000L, 125_000L);
    assertThat(new LogMemory(heap / 2).segmentBytes(Long.MAX_VALUE)).isEqualTo(8L << 20);
    assertThat(new LogMemory(heap * 4).segmentBytes(Long.MAX_VALUE)).isEqualTo(heap * 4 / 32);
    assertThat(Path.of("../docs/reference/configuration.md"))
        .content()
        .contains("both 8MiB and 1/32 of the heap", "about 120,000 entries per 256MiB");
  }

  @Test
  void segmentsAreAsLargeAsConfiguredIfTheHeapHoldsThem() {
    assertThat(DEFAULT_HEAP.segmentBytes(MIB)).isEqualTo(MIB);
    assertThat(new LogMemory(96 * MIB).segmentBytes(8 * MIB)).isEqualTo(8 * MIB);
    assertThat(new LogMemory(2048 * MIB).segmentBytes(64 * MIB)).isEqualTo(64 * MIB);
    assertThat(new LogMemory(1024 * MIB).segmentBytes(64 * MIB)).isEqualTo(32 * MIB);
    assertThat(DEFAULT_HEAP.segmentBytes(1024 * MIB)).isEqualTo(8 * MIB);
  }

  /** All 32 files would fit into {@code raft.keep-log}, and their index would take 650 MB. */
  @Test
  void aLogOfSmallEntriesIsKeptForAPeerOnlyAsFarAsItsIndexFitsTheHeap() {
    assertThat(lastPurged(files(32, 75_000))).isEqualTo(31 * 75_000 - 1);
  }

  @Test
  void aLogOfLargeEntriesIsKeptUpToTheConfiguredSize() {
    assertThat(lastPurged(files(32, 1_000))).isEqualTo(-1);
    assertThat(lastPurged(files(33, 1_000))).isEqualTo(999);
  }

  private static long lastPurged(List<ClosedFile> files) {
    return LogPurger.lastBeyond(files, 256 * MIB, DEFAULT_HEAP.laggardEntries());
  }

  private static List<ClosedFile> files(int count, long entries) {
    return LongStream.range(0, count)
        .mapToObj(i -> new ClosedFile(i * entries, (i + 1) * entries - 1, 8 * MIB))
        .toList();
  }
}
