// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * One scan of RocksDB that uses a {@link SegmentCache}, and adds what it finds between the known
 * segments. Used once, by one thread.
 *
 * @param <T> a row or its head
 */
public final class SegmentScan<T> {
  /** The most facts in a new segment. A count reads up to this many rows at each of its ends. */
  public static final int SEGMENT_FACTS = 128;

  /** The most rows in a new segment. A create or delete makes the next scan read them again. */
  static final int SEGMENT_ROWS = 4096;

  /** Fewer rows are cheaper to read again than to remember. */
  static final int MIN_ROWS = 32;

  /** A lookup costs as much as passing this many rows. */
  private static final int ROWS_PER_LOOKUP = 4;

  /** The most segments that one iterator passes, so that a short scan examines few. */
  private static final int STRETCH_SEGMENTS = 64;

  /** A long scan publishes its segments in portions of this size. */
  private static final int UNPUBLISHED_BYTES = 32 << 10;

  /** Above every key, since a key starts with an ASCII kind. */
  private static final Bytes END = Bytes.wrap(new byte[] {(byte) 0xff});

  /** The facts or the heads of one snapshot. */
  public interface Table<T> {
    void scan(KeyRange range, Predicate<T> visitor);

    Optional<T> get(Key key);

    /** The row whose current head this is. */
    Optional<T> get(EtcdHead head);

    EtcdHead head(T row);

    /** A counter of the rows that RocksDB has passed over internally on this thread. */
    long skipped();
  }

  private final Table<T> table;
  private final SegmentCache cache;
  private final long revision;
  private final boolean counts;
  private final Predicate<T> visitor;

  private final List<Segment> unpublished = new ArrayList<>(0);
  private long unpublishedBytes;
  private long counted;
  private boolean wantsMore = true;

  /**
   * @param revision tombstones through this revision may be left out
   * @param counts whether facts through that revision may be left out too, and counted instead
   */
  public SegmentScan(
      Table<T> table, SegmentCache cache, long revision, boolean counts, Predicate<T> visitor) {
    this.table = table;
    this.cache = cache;
    this.revision = revision;
    this.counts = counts;
    this.visitor = visitor;
  }

  /** Returns the number of facts that it counted instead of visiting them. */
  public long run(KeyRange range) {
    try {
      walk(range.from(), range.to().orElse(END));
    } finally {
      // Also if the visitor has thrown, so that a read that restarts makes progress.
      publish();
    }
    return counted;
  }

  private void walk(Bytes start, Bytes end) {
    Segment[] all = cache.segments();
    int at = SegmentCache.seek(all, start);
    // The segments before this one end within the range.
    int last = SegmentCache.seek(all, end);
    Bytes from = start;
    while (wantsMore && (at < last || from.compareTo(end) < 0)) {
      Segment segment = at < all.length ? all[at] : null;
      int gap = segment == null ? 1 : segment.from.compareTo(from);
      if (segment == null || gap > 0) {
        Bytes to = segment == null ? end : min(segment.from, end);
        new Explorer(from, at > 0 && all[at - 1].to.equals(from)).scanTo(to);
        from = to;
      } else if (counts && gap == 0 && at < last && segment.modified <= revision) {
        counted += segment.facts;
        from = all[at++].to;
      } else if (segment.listsAllAfter(revision)) {
        visitListed(segment, from, end);
        from = all[at++].to;
      } else {
        at = stretchEnd(all, at, last);
        Bytes to = min(all[at - 1].to, end);
        table.scan(new KeyRange(from, Optional.of(to)), row -> wantsMore = visitor.test(row));
        from = to;
      }
    }
  }

  /** The index after the adjacent segments from {@code first} on that have to be read. */
  private int stretchEnd(Segment[] all, int first, int last) {
    int next = first + 1;
    while (next < Math.min(last, first + STRETCH_SEGMENTS)
        && all[next].from.equals(all[next - 1].to)
        && !all[next].listsAllAfter(revision)
        && !(counts && all[next].modified <= revision)) {
      next++;
    }
    return next;
  }

  private void visitListed(Segment segment, Bytes from, Bytes end) {
    segment.scanListed(
        from,
        head -> {
          if (head.key().bytes().compareTo(end) >= 0) {
            return false;
          }
          if (counts && segment.modified <= revision) {
            counted++;
          } else {
            Optional<T> row = segment.hasCurrentHeads() ? table.get(head) : table.get(head.key());
            wantsMore = row.isEmpty() || visitor.test(row.get());
          }
          return wantsMore;
        });
  }

  private static Bytes min(Bytes one, Bytes other) {
    return one.compareTo(other) <= 0 ? one : other;
  }

  private void publish() {
    if (!unpublished.isEmpty()) {
      cache.add(unpublished);
      unpublished.clear();
      unpublishedBytes = 0;
    }
  }

  /** Reads a range that no segment covers, and divides it into segments. */
  private final class Explorer implements Predicate<T> {
    private final List<EtcdHead> facts = new ArrayList<>();
    private Bytes from;

    /** Whether a segment ends at {@link #from}. A gap there would cost each count an iterator. */
    private boolean followsSegment;

    private long skippedBefore = table.skipped();
    private long tombstones;
    private long modified = cache.reclaimed();
    private long deleted = modified;

    Explorer(Bytes from, boolean followsSegment) {
      this.from = from;
      this.followsSegment = followsSegment;
    }

    void scanTo(Bytes to) {
      table.scan(new KeyRange(from, Optional.of(to)), this);
      if (wantsMore && from.compareTo(to) < 0) {
        close(to);
      }
    }

    @Override
    public boolean test(T row) {
      EtcdHead head = table.head(row);
      Key key = head.key();
      long rowRevision = head.modRevision();
      if (head.isTombstone()) {
        tombstones++;
        deleted = Math.max(deleted, rowRevision);
      } else {
        if (facts.isEmpty() && from.compareTo(key.bytes()) < 0 && dead() >= MIN_ROWS) {
          // The deleted keys at the head of a queue stay known while its items change.
          close(key.bytes());
        }
        facts.add(head);
      }
      modified = Math.max(modified, rowRevision);
      wantsMore = visitor.test(row);
      if (!wantsMore || facts.size() == SEGMENT_FACTS || tombstones == SEGMENT_ROWS) {
        close(key.bytes().next());
      }
      return wantsMore;
    }

    /** Our tombstones, and the reclaimed ones that RocksDB has yet to drop from its files. */
    private long dead() {
      return tombstones + table.skipped() - skippedBefore;
    }

    private void close(Bytes to) {
      long dead = dead();
      // A few deleted keys between segments would cost each scan an iterator, and prevent joins.
      boolean isSparse =
          (followsSegment && facts.isEmpty())
              || dead >= MIN_ROWS + (long) ROWS_PER_LOOKUP * facts.size();
      followsSegment = isSparse || (counts && (followsSegment || dead + facts.size() >= MIN_ROWS));
      if (followsSegment) {
        Segment segment =
            isSparse
                ? Segment.sparse(from, to, facts, modified, deleted)
                : Segment.dense(from, to, facts.size(), modified);
        unpublished.add(segment);
        unpublishedBytes += segment.heapBytes();
        if (unpublishedBytes >= UNPUBLISHED_BYTES) {
          publish();
        }
      }
      from = to;
      facts.clear();
      skippedBefore += dead - tombstones;
      tombstones = 0;
      modified = cache.reclaimed();
      deleted = modified;
    }
  }
}
