// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.History;
import dev.stele.server.port.StateStore;
import dev.stele.server.watch.EventBuffer.Event;
import dev.stele.server.watch.EventBuffer.RingRevision;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads history from the event buffer and, if necessary, from one snapshot of the store. The
 * snapshot records how far history was reclaimed, and holds the remaining history as of the same
 * moment. Short-lived and single-threaded.
 */
final class HistoryReader implements AutoCloseable {
  private final StateStore store;
  private final EventBuffer buffer;

  private StateStore.@Nullable Snapshot snapshot;

  HistoryReader(StateStore store, EventBuffer buffer) {
    this.store = store;
    this.buffer = buffer;
  }

  StateStore.Snapshot snapshot() {
    StateStore.Snapshot open = snapshot;
    if (open == null) {
      open = store.snapshot();
      snapshot = open;
    }
    return open;
  }

  /** The whole revision, if the event buffer has it. */
  @Nullable RingRevision recent(long revision) {
    return buffer.get(revision);
  }

  /**
   * Visits the stored changes from {@code from} on.
   *
   * @throws ReclaimedException if some of them were deleted
   */
  void scan(Position from, History.ChangeVisitor visitor) {
    requireKept(from.revision());
    buffer.missed();
    snapshot().scanChanges(from, visitor);
  }

  /**
   * Checks that {@code revision} and everything after it can be read, with the replaced facts.
   *
   * @throws ReclaimedException if not
   */
  void requireKept(long revision) {
    if (revision <= snapshot().reclaimed()) {
      throw new ReclaimedException(snapshot().meta().floor());
    }
  }

  /**
   * The encoded form of {@code event}.
   *
   * @throws ReclaimedException if the replaced fact is needed and was deleted
   */
  Bytes encoded(Event event, EventEncoder encoder, boolean previous) {
    return previous ? event.withPrevious(encoder, this::previous) : event.alone(encoder);
  }

  private Optional<Fact> previous(Change change) {
    if (change.previous().equals(Position.NONE)) {
      return Optional.empty();
    }
    Position at = change.previous();
    RingRevision recent = buffer.get(at.revision());
    if (recent != null) {
      return fact(recent.events().get(at.index()).change().row());
    }
    // After the reclaimed revision, history is complete.
    requireKept(change.at().revision());
    return snapshot().before(change).flatMap(HistoryReader::fact);
  }

  private static Optional<Fact> fact(Row row) {
    return row instanceof Fact fact ? Optional.of(fact) : Optional.empty();
  }

  /** Whether the key was changed again after {@code change}. */
  boolean isReplaced(Change change) {
    return snapshot()
        .row(change.key())
        .map(Row::modified)
        .filter(modified -> modified.compareTo(change.at()) > 0)
        .isPresent();
  }

  @Override
  public void close() {
    if (snapshot != null) {
      snapshot.close();
    }
  }

  /**
   * The history that a watch needs was deleted. This is an expected outcome, so the exception has
   * no stack trace.
   */
  static final class ReclaimedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final long floor;

    ReclaimedException(long floor) {
      super("the history was compacted to revision " + floor, null, false, false);
      this.floor = floor;
    }

    long floor() {
      return floor;
    }
  }
}
