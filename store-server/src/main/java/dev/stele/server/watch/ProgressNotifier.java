// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * Sends progress notifications: those that are due because nothing else was sent, and those that
 * watchers asked for. Only for the watch thread.
 *
 * <p>A timer is not moved when an event is sent. It is checked when it fires, so that events cost
 * nothing here.
 */
final class ProgressNotifier {
  private final WatchContext context;
  private final SyncedWatches synced;
  private final TreeSet<Alarm> alarms =
      new TreeSet<>(Comparator.comparingLong(Alarm::offsetNanos).thenComparingLong(Alarm::number));

  /** Watches that asked for a notification about revisions that were not delivered yet. */
  private final Set<Watcher> asked = new LinkedHashSet<>();

  /** Streams that requested one notification for all their watches, with its minimum revision. */
  private final Map<WatchStream, Long> askedForAll = new LinkedHashMap<>();

  /** Timers are compared by their distance from this moment, so that the ticker may overflow. */
  private final long epochNanos;

  private long numbers;

  ProgressNotifier(WatchContext context, SyncedWatches synced) {
    this.context = context;
    this.synced = synced;
    epochNanos = context.ticker().nanos();
  }

  /** The next check of a watch. The number distinguishes timers of the same moment. */
  record Alarm(long offsetNanos, long number, Watcher watcher) {}

  void add(Watcher watcher) {
    set(watcher, watcher.progressDueNanos());
  }

  private void set(Watcher watcher, long nanos) {
    Alarm alarm = new Alarm(nanos - epochNanos, numbers++, watcher);
    alarms.add(alarm);
    watcher.alarm(alarm);
  }

  void remove(Watcher watcher) {
    watcher.alarm().ifPresent(alarms::remove);
    asked.remove(watcher);
  }

  void remove(WatchStream stream) {
    askedForAll.remove(stream);
  }

  /** Nanoseconds until the next check, at most {@code most}. */
  long nanosToNext(long most) {
    if (alarms.isEmpty()) {
      return most;
    }
    long rest = alarms.first().offsetNanos() - (context.ticker().nanos() - epochNanos);
    return Math.min(most, Math.max(0, rest));
  }

  /** Sends the notifications that are due. */
  void run() {
    long now = context.ticker().nanos();
    while (!alarms.isEmpty() && alarms.first().offsetNanos() <= now - epochNanos) {
      Watcher watcher = alarms.pollFirst().watcher();
      if (watcher.isProgressDue()) {
        set(watcher, now + TimeUnit.MILLISECONDS.toNanos(watcher.spec().progressMillis()));
        ask(watcher, 0);
      } else {
        set(watcher, watcher.progressDueNanos());
      }
    }
  }

  /** Sends a notification as soon as everything up to {@code revision} was sent. */
  void ask(Watcher watcher, long revision) {
    watcher.progressAt(Math.max(watcher.progressAt(), revision));
    tryProgress(watcher);
  }

  /** Sends the notification that {@code watcher} waits for, if that is possible now. */
  void tryProgress(Watcher watcher) {
    // A watch that is behind is tried again after it has caught up.
    if (watcher.progressAt() == Watcher.NO_PROGRESS || watcher.state() != Watcher.State.LIVE) {
      return;
    }
    long through = synced.deliveredTo(watcher);
    if (watcher.progressAt() > through) {
      asked.add(watcher);
    } else if (!watcher.stream().sink().isReady()) {
      watcher.stream().awaitingProgress().add(watcher);
    } else {
      watcher.progressAt(Watcher.NO_PROGRESS);
      watcher.sendProgress(through);
    }
  }

  /** Sends one notification as soon as all watches of {@code stream} have {@code revision}. */
  void ask(WatchStream stream, long revision) {
    // An earlier request keeps its revision: frequent requests must not postpone the answer.
    askedForAll.putIfAbsent(stream, revision);
  }

  /**
   * Returns whether the request is finished. Clients resume every watch after the notified
   * revision, so no watch may be behind it, and none may have been sent a later event.
   */
  private boolean tryProgressOfAll(WatchStream stream, long revision) {
    long position = synced.position();
    if (stream.watchers().isEmpty()) {
      return true;
    }
    if (position < revision || stream.isCatchingUp() || !stream.sink().isReady()) {
      return false;
    }
    for (Watcher watcher : stream.watchers()) {
      if (watcher.state() != Watcher.State.LIVE || watcher.endIfForbidden()) {
        return false;
      }
      if (synced.deliveredTo(watcher) != position) {
        // A watch that has just caught up is ahead only briefly, unlike one that starts at a
        // future revision.
        return synced.deliveredTo(watcher) > context.store().meta().revision();
      }
    }
    stream.sink().send(0, new WatchMessage.Progress(position, context.leader().isKnown()));
    return true;
  }

  /** Called after each delivery turn, even if it had no revisions. */
  void delivered() {
    if (!asked.isEmpty()) {
      retry(asked);
    }
    if (!askedForAll.isEmpty()) {
      askedForAll.entrySet().removeIf(ask -> tryProgressOfAll(ask.getKey(), ask.getValue()));
    }
  }

  /** Called when the stream accepts messages again. */
  void ready(WatchStream stream) {
    if (!stream.awaitingProgress().isEmpty()) {
      retry(stream.awaitingProgress());
    }
  }

  private void retry(Set<Watcher> waiting) {
    List<Watcher> tried = List.copyOf(waiting);
    waiting.clear();
    tried.forEach(this::tryProgress);
  }
}
