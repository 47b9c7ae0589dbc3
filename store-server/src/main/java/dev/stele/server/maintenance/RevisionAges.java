// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/** Finds the revision that was current one period ago, from regular records. One thread. */
final class RevisionAges {
  /** The number of records per period. A result is too old by at most one such fraction of it. */
  static final int NOTES = 128;

  /** The shortest time between two records. */
  static final Duration NOTE_PAUSE = Duration.ofSeconds(1);

  private final long periodNanos;
  private final long pauseNanos;

  /** Oldest first. Only the first one may be older than the period. */
  private final Deque<Note> notes = new ArrayDeque<>(NOTES + 2);

  record Note(long nanos, long revision) {}

  /**
   * @param period zero records nothing
   */
  RevisionAges(Duration period) {
    periodNanos = period.toNanos();
    pauseNanos = Math.max(NOTE_PAUSE.toNanos(), periodNanos / NOTES);
  }

  void note(long now, long revision) {
    if (periodNanos > 0 && (notes.isEmpty() || now - notes.getLast().nanos() >= pauseNanos)) {
      notes.addLast(new Note(now, revision));
    }
    while (notes.size() > 1 && isOld(notes.stream().skip(1).findFirst().orElseThrow(), now)) {
      notes.removeFirst();
    }
  }

  private boolean isOld(Note note, long now) {
    return now - note.nanos() >= periodNanos;
  }

  /** The revision at the start of the period that ends {@code now}. 0 if it is not known. */
  long atStart(long now) {
    return !notes.isEmpty() && isOld(notes.getFirst(), now) ? notes.getFirst().revision() : 0;
  }

  int size() {
    return notes.size();
  }
}
