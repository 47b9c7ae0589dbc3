// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.StateStore;
import dev.stele.server.watch.EventBuffer.Event;
import dev.stele.server.watch.EventBuffer.RingRevision;
import dev.stele.server.watch.HistoryReader.ReclaimedException;
import dev.stele.server.watch.Watcher.EventBatch;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Serves the watches that are behind, on a thread pool. A watch first needs the pages of its
 * initial state, then changes from the event buffer or from the store's history. Each watch gets a
 * limited turn and then goes to the end of the queue, so that a watch that is far behind does not
 * delay others for long. Watches of one stream that need the same events from the same position
 * share their turns: one of them reads, and all get its messages.
 */
final class UnsyncedWatches {
  /** The changes that one turn reads. It may read more to complete a revision. */
  static final int TURN_CHANGES = 1_000;

  private final WatchContext context;
  private final WatchLifecycle lifecycle;

  UnsyncedWatches(WatchContext context, WatchLifecycle lifecycle) {
    this.context = context;
    this.lifecycle = lifecycle;
  }

  /** How a turn ended. */
  sealed interface Outcome {}

  /** There are more changes, and the stream accepts them. */
  record More() implements Outcome {}

  /** The watch has seen all changes. */
  record Caught() implements Outcome {}

  /** The stream is full, or the watch is to stop. */
  record Blocked() implements Outcome {}

  /** The changes that the watch needs are no longer there. */
  record Lost(long floor) implements Outcome {}

  /**
   * Reads for {@code watcher} and its twins, which must be in state {@link Watcher.State#READING},
   * until they have to wait.
   */
  void begin(Watcher watcher) {
    try {
      context.pool().execute(() -> turn(watcher));
    } catch (RejectedExecutionException closing) {
      // The pool is shut down because the node is stopping. All streams end with the node.
      context.inbox().execute(() -> lifecycle.returned(watcher, new Blocked()));
    }
  }

  private void turn(Watcher watcher) {
    Outcome outcome = attempt(watcher);
    if (outcome instanceof More) {
      begin(watcher);
    } else {
      context.inbox().execute(() -> lifecycle.returned(watcher, outcome));
    }
  }

  private Outcome attempt(Watcher watcher) {
    try (HistoryReader reader = context.reader()) {
      return watcher.isAnyStopping() || !watcher.stream().sink().isReady()
          ? new Blocked()
          : read(watcher, reader);
    } catch (ReclaimedException gone) {
      return new Lost(gone.floor());
    } catch (RuntimeException e) {
      if (!context.closing().get()) {
        context.faults().fatal("reading for a watch failed", e);
      }
      return new Blocked();
    }
  }

  private Outcome read(Watcher watcher, HistoryReader reader) {
    InitialState initial = watcher.initial().orElse(null);
    if (initial != null) {
      return page(watcher, initial, reader);
    }
    RingRevision recent = reader.recent(watcher.cursor().revision());
    Outcome outcome = recent == null ? history(watcher, reader) : buffer(watcher, recent, reader);
    if (!(outcome instanceof Blocked) && watcher.cursor().index() == 0) {
      // If nothing matches for a long time, the watcher must still see that the stream is alive.
      watcher.withTwins().stream()
          .filter(Watcher::isMarkDue)
          .forEach(due -> due.mark(due.cursor().revision() - 1));
    }
    return outcome;
  }

  private static Outcome page(Watcher watcher, InitialState initial, HistoryReader reader) {
    // This applies even before the history is deleted: a key that was created again after a
    // compacted tombstone has no link to the changes before it.
    long floor = reader.snapshot().meta().floor();
    if (floor > initial.revision()) {
      throw new ReclaimedException(floor);
    }
    if (watcher.endIfForbidden()) {
      return new Blocked();
    }
    WatchMessage.Initial page = initial.read(reader.snapshot());
    try (Reservation reserved = watcher.stream().sink().reserve(page.sizeBytes())) {
      if (reserved == null) {
        return new Blocked();
      }
      if (page.last()) {
        watcher.told(initial.revision());
        watcher.initial(null);
      }
      initial.advance();
      watcher.send(page);
      return new More();
    }
  }

  private static Outcome buffer(Watcher watcher, RingRevision first, HistoryReader reader) {
    long revision = first.revision();
    RingRevision recent = first;
    for (int seen = 0;
        recent != null && seen < TURN_CHANGES && watcher.pendingBytes() < EventBatch.ENOUGH_BYTES;
        recent = reader.recent(revision)) {
      for (Event event : recent.events()) {
        if (!offer(watcher, event, reader)) {
          return new Blocked();
        }
      }
      seen += recent.events().size();
      revision++;
    }
    return flushed(watcher, new Position(revision, 0), new More());
  }

  private Outcome history(Watcher watcher, HistoryReader reader) {
    if (watcher.cursor().revision() > context.feed().applied()) {
      return new Caught();
    }
    Turn turn = new Turn(watcher, reader);
    reader.scan(watcher.cursor(), turn::see);
    if (watcher.isBlocked()) {
      return new Blocked();
    }
    Position next =
        turn.next != null ? turn.next : new Position(reader.snapshot().meta().revision() + 1, 0);
    return flushed(watcher, next, new More());
  }

  private static Outcome flushed(Watcher watcher, Position next, Outcome done) {
    if (!watcher.flush()) {
      return new Blocked();
    }
    watcher.cursor(next);
    return done;
  }

  private static boolean offer(Watcher watcher, Event event, HistoryReader reader) {
    Change change = event.change();
    boolean skipped =
        change.at().compareTo(watcher.cursor()) < 0
            || !watcher.spec().wants(change)
            || !watcher.spec().selector().selects(change.key())
            || watcher.maySkip(change, reader);
    return skipped || watcher.offer(event, reader);
  }

  /** One turn through the store's history. */
  private static final class Turn {
    private final Watcher watcher;
    private final HistoryReader reader;
    private long revision;
    private int seen;

    /** The start of the next turn. Null if this one saw all changes. */
    private @Nullable Position next;

    Turn(Watcher watcher, HistoryReader reader) {
      this.watcher = watcher;
      this.reader = reader;
      revision = watcher.cursor().revision();
    }

    boolean see(Change change) {
      if (change.at().revision() != revision) {
        if (seen >= TURN_CHANGES || watcher.pendingBytes() >= EventBatch.ENOUGH_BYTES) {
          next = new Position(change.at().revision(), 0);
          return false;
        }
        revision = change.at().revision();
      }
      seen++;
      return offer(watcher, new Event(change, null), reader);
    }
  }

  /** How far a watch has read its initial state. One thread at a time uses it. */
  static final class InitialState {
    /**
     * Pages are small, because each stalled watcher keeps one in memory, and there may be a
     * thousand.
     */
    private static final FactPage.Size PAGE =
        new FactPage.Size(Limits.PAGE_MAX_FACTS, EventBatch.ENOUGH_BYTES);

    private final long revision;
    private final List<KeyRange> ranges;
    private int range;
    private KeyRange rest;

    /** The rest of the range after the last page read; null if nothing is left. */
    private @Nullable KeyRange afterPage;

    /**
     * @param ranges in the order of their keys, at least one
     */
    InitialState(long revision, List<KeyRange> ranges) {
      this.revision = revision;
      this.ranges = ranges;
      rest = ranges.get(0);
    }

    /** The revision that all pages show. */
    long revision() {
      return revision;
    }

    /** The next page. {@link WatchMessage.Initial#last} is true for the last one. */
    WatchMessage.Initial read(StateStore.Snapshot snapshot) {
      FactPage page =
          snapshot.meta().revision() == revision
              ? FactPage.read(snapshot, rest, PAGE)
              : FactPage.readAt(snapshot, snapshot, revision, rest, PAGE);
      List<Fact> facts = page.facts();
      afterPage = page.more() ? rest.after(facts.get(facts.size() - 1).key()) : null;
      return new WatchMessage.Initial(revision, facts, !page.more() && range == ranges.size() - 1);
    }

    /** The page that was read last has been sent. */
    void advance() {
      if (afterPage != null) {
        rest = afterPage;
      } else if (++range < ranges.size()) {
        rest = ranges.get(range);
      }
    }
  }
}
