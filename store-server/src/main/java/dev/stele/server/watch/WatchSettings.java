// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

/**
 * Limits for a node's watches.
 *
 * @param ringBytes the size of the event buffer, including encoded events
 * @param ringRevisions the number of revisions in the event buffer; a power of two
 * @param watchesPerStream the number of watches in one stream
 * @param watches the total weight of all watches at this node; a watch of many kinds has a weight
 *     of up to three
 */
public record WatchSettings(long ringBytes, int ringRevisions, int watchesPerStream, int watches) {
  /** The most watches in one stream. */
  public static final int STREAM_MAX = 10_000;

  private static final long RING_BYTES_MAX = 64L << 20;

  /**
   * The event buffer takes this part of the heap. Its objects live for a second or two.
   * Generational garbage collectors handle that badly: they copy such objects several times before
   * these die. So a small heap has a small buffer, and watches that are further behind read the
   * store.
   */
  private static final int RING_PART_OF_HEAP = 16;

  private static final int RING_REVISIONS = 1 << 16;
  private static final long HEAP_PER_WATCH = 4 << 10;
  private static final long WATCHES_MAX = 1_000_000;

  public WatchSettings {
    if (ringBytes < 1 || watchesPerStream < 1 || watches < 1) {
      throw new IllegalArgumentException("every limit must be at least 1");
    }
    if (Integer.bitCount(ringRevisions) != 1) {
      throw new IllegalArgumentException(
          "ringRevisions must be a power of two, but is " + ringRevisions);
    }
  }

  /**
   * The default limits. A heap can hold one watch for each 4 KiB, up to a million. A sixteenth of
   * it, up to 64 MiB, is for the event buffer.
   */
  public static WatchSettings forHeap(long heapBytes) {
    long watches = Math.min(WATCHES_MAX, heapBytes / HEAP_PER_WATCH);
    long buffer = Math.max(1, Math.min(RING_BYTES_MAX, heapBytes / RING_PART_OF_HEAP));
    return new WatchSettings(
        buffer, RING_REVISIONS, STREAM_MAX, (int) Math.max(STREAM_MAX, watches));
  }
}
