// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

/**
 * The sizes that follow from the disk's reserve. A compaction writes its output before it deletes
 * its input, so levels and files are small enough for the largest one to fit the reserve.
 *
 * @param reserveBytes 0 if there is none
 *     <p>Large values are rewritten about twice. Facts are compacted after 16 flushes or 128 MiB,
 *     instead of RocksDB's four flushes. The price is a filter check in more files for each lookup.
 *     <p>Reclaiming waits for a rewrite when it has used an eighth of a low disk's free space,
 *     because it writes each deleted key twice more.
 */
public record SpaceLimits(long reserveBytes) {
  private static final long MIB = 1 << 20;

  /** From this reserve on, the sizes do not grow. */
  private static final long FULL_BYTES = 1024 * MIB;

  private long scale() {
    return reserveBytes == 0 ? FULL_BYTES : Math.max(32 * MIB, Math.min(reserveBytes, FULL_BYTES));
  }

  /**
   * The free space that deletes must leave, because only a compaction gives theirs back. Reclaiming
   * takes some of it before that starts.
   */
  public long keptFromDeletesBytes(long compactionBytes) {
    long half = Math.min(reserveBytes, FULL_BYTES) / 2;
    return Math.max(half, (compactionBytes + marginBytes()) * 5 / 4);
  }

  /** The approximate input of one compaction. */
  public long stepBytes() {
    return scale() / 4;
  }

  /**
   * The level into which level 0 is compacted, and which that may rewrite as a whole. Level 0 is
   * compacted at this size too, even if it has few files.
   */
  long baseLevelBytes() {
    return scale() / 8;
  }

  /** Only facts wait for many flushes, so other families would rewrite a large level too often. */
  long baseLevelBytes(ColumnFamily family) {
    return family == ColumnFamily.FACTS ? baseLevelBytes() : Math.min(baseLevelBytes(), 32 * MIB);
  }

  /** A write buffer. Small ones save memory, but large ones make compactions less frequent. */
  long bufferBytes() {
    return Math.max(8 * MIB, baseLevelBytes() / 8);
  }

  long fileBytes() {
    return Math.min(scale() / 32, 16 * MIB);
  }

  /** What a compaction must leave free for the Raft log and for flushes. */
  long marginBytes() {
    return Math.max(8 * MIB, Math.min(reserveBytes / 8, 64 * MIB));
  }
}
