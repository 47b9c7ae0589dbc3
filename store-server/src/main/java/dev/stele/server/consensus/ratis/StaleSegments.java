// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.RaftLogChecker.Segment;
import dev.stele.server.consensus.ratis.RaftLogSegment.Whole;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Finds the files that remain when a directory is copied over an earlier copy of itself: segments
 * that the node has renamed or purged in between. A second open segment is the sign of that.
 */
final class StaleSegments {
  private StaleSegments() {}

  /**
   * The segments outside the unbroken log that ends with the last one. Empty unless that log
   * continues the store, and the two cover every entry of those segments. Open ones come last, so
   * that an interrupted deletion is repeated.
   *
   * @param all sorted by their first index
   */
  static List<Segment> among(List<Segment> all, LogPosition durable) throws IOException {
    if (all.stream().filter(Segment::open).count() < 2) {
      return List.of();
    }
    List<Segment> log = unbroken(all);
    Segment last = log.get(log.size() - 1);
    boolean continuesStore = log.get(0).first() == durable.index() + 1 || contains(log, durable);
    // Without an open segment at its end, the second copy may be incomplete.
    if (!last.open() || end(last).index() < 0 || !continuesStore) {
      return List.of();
    }
    List<Segment> stale =
        all.stream()
            .filter(it -> !log.contains(it))
            .sorted(Comparator.comparing(Segment::open))
            .toList();
    for (Segment segment : stale) {
      LogPosition end = end(segment);
      if (segment.last() > Math.max(end.index(), durable.index()) && !segment.open()) {
        return List.of();
      }
      if (end.index() > durable.index() && !contains(log, end)) {
        return List.of();
      }
    }
    return stale;
  }

  /**
   * Whether the store or the saved term is past all {@code stale} segments, which shows that the
   * later copy has replaced the files that keep their names.
   */
  static boolean predate(List<Segment> stale, LogPosition durable, long term) throws IOException {
    for (Segment segment : stale) {
      LogPosition end = end(segment);
      boolean isOfEarlierTerm = end.index() >= 0 && end.term() < term;
      if (!isOfEarlierTerm && Math.max(end.index(), segment.last()) >= durable.index()) {
        return false;
      }
    }
    return true;
  }

  /** Whether anything follows the last intact entry. */
  static boolean isTorn(Segment segment) throws IOException {
    try (RaftLogSegment file = RaftLogSegment.openReadOnly(segment.path())) {
      long offset = RaftLogSegment.HEADER_BYTES;
      while (offset < file.size()) {
        Optional<Whole> whole = file.whole(offset);
        if (whole.isEmpty()) {
          return file.contentEnd(offset) > offset;
        }
        offset = whole.get().end();
      }
      return false;
    }
  }

  private static List<Segment> unbroken(List<Segment> all) {
    List<Segment> log = new ArrayList<>();
    List<Segment> before = List.of(all.get(all.size() - 1));
    while (before.size() == 1) {
      long first = before.get(0).first();
      log.add(0, before.get(0));
      before =
          all.stream()
              .filter(it -> !it.open() && it.first() < first && it.last() == first - 1)
              .toList();
    }
    return log;
  }

  /** In Raft, two logs with the same term at an index are equal up to that index. */
  static boolean contains(List<Segment> log, LogPosition entry) throws IOException {
    for (Segment segment : log) {
      boolean mayHold =
          segment.first() <= entry.index() && (segment.open() || segment.last() >= entry.index());
      if (mayHold && readUpTo(segment, entry.index()).equals(entry)) {
        return true;
      }
    }
    return false;
  }

  /** The last intact entry of {@code segment}. */
  static LogPosition end(Segment segment) throws IOException {
    return readUpTo(segment, Long.MAX_VALUE);
  }

  private static LogPosition readUpTo(Segment segment, long index) throws IOException {
    LogPosition last = LogPosition.NONE;
    try (RaftLogSegment file = RaftLogSegment.openReadOnly(segment.path())) {
      long offset = RaftLogSegment.HEADER_BYTES;
      while (offset < file.size() && last.index() < index) {
        Optional<Whole> whole = file.whole(offset);
        if (whole.isEmpty()) {
          break;
        }
        last = new LogPosition(file.term(offset), whole.get().index());
        offset = whole.get().end();
      }
    }
    return last;
  }
}
