// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.ChangeListener;
import dev.stele.server.port.ReclaimHolds;
import dev.stele.server.port.Ticker;
import java.util.List;

/**
 * Passes new revisions to the watches. The thread that applies entries puts each revision into the
 * event buffer and continues. The feed exists before the first entry is applied, and before there
 * are watches.
 */
public final class WatchFeed implements ChangeListener, ReclaimHolds {
  private final EventBuffer buffer;
  private final HistoryHolds holds;
  private volatile long applied;
  private volatile long delivered;
  private volatile long skippedTo;
  private volatile boolean watched;
  private volatile boolean hasStreams;
  private volatile Runnable onCommit = () -> {};

  /**
   * @param revision of the store at this moment
   */
  public WatchFeed(WatchSettings settings, Ticker ticker, long revision) {
    buffer = new EventBuffer(settings.ringRevisions(), settings.ringBytes());
    holds = new HistoryHolds(ticker);
    applied = revision;
    delivered = revision;
  }

  @Override
  public void committed(List<Change> changes, StoreMeta meta) {
    if (changes.isEmpty()) {
      if (meta.revision() > applied) {
        skippedTo = meta.revision();
        applied = meta.revision();
        onCommit.run();
      } else {
        announce(meta);
      }
      return;
    }
    int from = 0;
    for (int i = 1; i <= changes.size(); i++) {
      long revision = changes.get(from).at().revision();
      if (i == changes.size() || changes.get(i).at().revision() != revision) {
        buffer.add(revision, changes.subList(from, i));
        from = i;
      }
    }
    buffer.trim(hasStreams ? delivered : applied);
    applied = meta.revision();
    announce(meta);
  }

  /**
   * Without a stream, the watch thread is needed only if its position holds up a compaction. No
   * revision is missed: this thread sets {@link #applied} and then reads {@link #hasStreams}, and
   * the watch thread does the reverse.
   */
  private void announce(StoreMeta meta) {
    if (delivered < (hasStreams ? applied : meta.floor())) {
      onCommit.run();
    }
  }

  /**
   * {@inheritDoc}
   *
   * <p>Changes that were not delivered to all watches yet are held, with the rows that they
   * replaced. The revision of an initial state that is being read is held for a minute at most.
   */
  @Override
  public long limit() {
    return Math.min(delivered, holds.least());
  }

  @Override
  public boolean isAwaited() {
    return watched;
  }

  /** Records whether any watch is up to date. */
  void watched(boolean any) {
    watched = any;
  }

  /** Records whether any stream is open. The caller then checks for new revisions. */
  void hasStreams(boolean any) {
    hasStreams = any;
  }

  /** Sets the action that wakes the watch thread. It runs on the thread that applies entries. */
  void onCommit(Runnable listener) {
    onCommit = listener;
  }

  /** The memory of the recent events. */
  public long bufferedBytes() {
    return buffer.bytes();
  }

  EventBuffer buffer() {
    return buffer;
  }

  /** Holds the history after the delivered position, which is never ahead of the store. */
  HistoryHolds.Hold hold() {
    return holds.hold(delivered);
  }

  HistoryHolds holds() {
    return holds;
  }

  /** The last revision that is visible in the store and complete in the event buffer. */
  long applied() {
    return applied;
  }

  /** The revision to which a restored store skipped before its first change; otherwise 0. */
  long skippedTo() {
    return skippedTo;
  }

  /** Everything up to {@code revision} was sent to the watches that keep up. */
  void delivered(long revision) {
    delivered = revision;
  }
}
