// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

/**
 * Limits for a node's watches.
 *
 * @param ringBytes the size of the event buffer, including encoded events
 * @param ringRevisions the number of revisions in the event buffer; a power of two
 * @param watchesPerStream the number of watches in one stream
 */
public record WatchSettings(long ringBytes, int ringRevisions, int watchesPerStream) {
  /** The most watches in one stream. */
  public static final int STREAM_MAX = 10_000;

  private static final int RING_REVISIONS = 1 << 16;

  private static final int TURN_CHANGES = 2_048;

  public WatchSettings {
    if (ringBytes < 1 || watchesPerStream < 1) {
      throw new IllegalArgumentException("every limit must be at least 1");
    }
    if (Integer.bitCount(ringRevisions) != 1) {
      throw new IllegalArgumentException(
          "ringRevisions must be a power of two, but is " + ringRevisions);
    }
  }

  /** The changes that one turn of a reader covers. It may read more to complete a revision. */
  int turnChanges() {
    return Math.min(TURN_CHANGES, ringRevisions);
  }

  /** The default limits, with an event buffer of {@code ringBytes}. */
  public static WatchSettings of(long ringBytes) {
    return new WatchSettings(ringBytes, RING_REVISIONS, STREAM_MAX);
  }
}
