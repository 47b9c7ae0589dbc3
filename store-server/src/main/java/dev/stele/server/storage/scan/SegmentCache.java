// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;

/**
 * What scans have found out about one snapshot of RocksDB, so that later scans can skip deleted
 * keys and count without reading. Each write-back passes the segments on to the next snapshot.
 * Reads have the same results without them. Thread-safe.
 */
public final class SegmentCache {
  private static final Segment[] NONE = {};

  private final long maxBytes;

  /** Ordered and disjoint. The array is replaced, never modified, so readers need no lock. */
  private volatile Segment[] segments;

  private volatile long heapBytes;
  private volatile long reclaimed;

  public SegmentCache(long maxBytes) {
    this(maxBytes, NONE, 0);
  }

  private SegmentCache(long maxBytes, Segment[] segments, long heapBytes) {
    this.maxBytes = maxBytes;
    this.segments = segments;
    this.heapBytes = heapBytes;
  }

  /** Must not be modified. */
  Segment[] segments() {
    return segments;
  }

  public long heapBytes() {
    return heapBytes;
  }

  /** The index of the first of {@code all} that ends after {@code key}, or their number. */
  static int seek(Segment[] all, Bytes key) {
    int low = 0;
    int high = all.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (all[middle].to.compareTo(key) <= 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /**
   * Adds those of {@code found} that no concurrent scan has covered.
   *
   * @param found ordered and disjoint
   */
  synchronized void add(List<Segment> found) {
    Segment[] old = segments;
    Segment[] all = new Segment[old.length + found.size()];
    long bytes = heapBytes;
    int copied = 0;
    int size = 0;
    for (Segment segment : found) {
      int at = seek(old, segment.from);
      if (at == old.length || old[at].from.compareTo(segment.to) >= 0) {
        System.arraycopy(old, copied, all, size, at - copied);
        size += at - copied;
        copied = at;
        all[size++] = segment;
        bytes += segment.heapBytes();
      }
    }
    System.arraycopy(old, copied, all, size, old.length - copied);
    size += old.length - copied;
    all = size == all.length ? all : Arrays.copyOf(all, size);
    if (bytes > maxBytes) {
      // Coarser counts cost a little more at the ends of a range. Starting over costs a full scan.
      all = join(all, segment -> !segment.isSparse(), 2);
      all = heapBytes(all) > maxBytes - maxBytes / 8 ? NONE : all;
      bytes = heapBytes(all);
    }
    segments = all;
    heapBytes = bytes;
  }

  /** The cache for the snapshot that also has {@code changes}. */
  public synchronized SegmentCache after(List<Change> changes) {
    Segment[] old = segments;
    Segment[] all = old;
    long bytes = heapBytes;
    for (int i = 0; i < changes.size() && old.length > 0; i++) {
      Change change = changes.get(i);
      Bytes key = change.key().bytes();
      int at = seek(old, key);
      if (at < old.length && all[at] != null && old[at].from.compareTo(key) <= 0) {
        all = all == old ? old.clone() : all;
        all[at] = all[at].after(change);
        bytes -= all[at] == null ? old[at].heapBytes() : 0;
      }
    }
    if (bytes < heapBytes) {
      all = Arrays.stream(all).filter(Objects::nonNull).toArray(Segment[]::new);
    }
    return new SegmentCache(maxBytes, all, bytes);
  }

  /** Call before a snapshot that uses this cache lacks any tombstone through {@code revision}. */
  public synchronized void reclaiming(long revision) {
    reclaimed = Math.max(reclaimed, revision);
  }

  /** Earlier snapshots may have tombstones through this revision that a scan does not find. */
  long reclaimed() {
    return reclaimed;
  }

  /**
   * Joins the ranges that have nothing but tombstones through {@code revision}. Otherwise a queue
   * would leave segments behind for as long as it runs.
   */
  public synchronized void joinEmpty(long revision) {
    segments =
        join(
            segments,
            segment -> segment.facts == 0 && segment.listsAllAfter(revision),
            Integer.MAX_VALUE);
    heapBytes = heapBytes(segments);
  }

  /** Joins up to {@code most} adjacent segments that are {@code joinable} into one. */
  private static Segment[] join(Segment[] all, Predicate<Segment> joinable, int most) {
    Segment[] joined = new Segment[all.length];
    int size = 0;
    int run = 0;
    for (Segment segment : all) {
      if (!joinable.test(segment)) {
        joined[size++] = segment;
        run = 0;
      } else if (run > 0 && run < most && joined[size - 1].to.equals(segment.from)) {
        joined[size - 1] = joined[size - 1].join(segment);
        run++;
      } else {
        joined[size++] = segment;
        run = 1;
      }
    }
    return Arrays.copyOf(joined, size);
  }

  private static long heapBytes(Segment[] all) {
    return Arrays.stream(all).mapToLong(Segment::heapBytes).sum();
  }
}
