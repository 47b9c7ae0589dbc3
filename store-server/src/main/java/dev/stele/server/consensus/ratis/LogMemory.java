// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.memory.HeapShares;

/**
 * The limits that keep the Raft log within a node's heap, whatever the configuration allows.
 *
 * <p>Ratis loads whole segments when it starts and replays them. It also keeps an index record for
 * every entry that has not been purged.
 */
record LogMemory(long heapBytes) {
  /** The default size, which the smallest supported heap holds. */
  private static final long SAFE_SEGMENT_BYTES = 8L << 20;

  /** Several segments are cached at once, and small entries take five times their size on disk. */
  private static final int SEGMENT_PART_OF_HEAP = 32;

  private static final int INDEX_PART_OF_HEAP = 8;

  /** Measured with Ratis 3.3.0. */
  private static final int INDEX_BYTES_PER_ENTRY = 270;

  /** The size of new segments. Existing ones keep theirs. */
  long segmentBytes(long configured) {
    return Math.min(configured, Math.max(SAFE_SEGMENT_BYTES, heapBytes / SEGMENT_PART_OF_HEAP));
  }

  /** Beyond this size, segments that nothing is reading are evicted from the cache. */
  long cacheBytes() {
    return new HeapShares(heapBytes).cache();
  }

  /** How many entries of closed segments may be kept for nodes that are behind. */
  long laggardEntries() {
    return heapBytes / INDEX_PART_OF_HEAP / INDEX_BYTES_PER_ENTRY;
  }
}
