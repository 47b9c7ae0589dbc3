// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.common.SharedSlots;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The named watchers of this node and their reports. They are kept only in memory, within limits.
 * After a restart, watchers report again.
 *
 * <p>Thread-safe. Methods hold the lock only briefly; those that iterate over all watchers do only
 * a few steps per watcher.
 */
public final class WatcherRegistry implements NamedWatchers {
  /** The maximum number of names kept, including those of disconnected watchers. */
  public static final int NAMES_MAX = 10_000;

  /** How long a watcher is remembered after its stream ended. */
  public static final Duration RETENTION = Duration.ofMinutes(10);

  /** How many of the earliest refusals are kept for one name, beside the latest one. */
  public static final int REFUSALS_MAX = 4;

  /**
   * The maximum total characters in all refusal texts. Further refusals are kept without their
   * text.
   */
  public static final int TEXTS_MAX_CHARS = 4 << 20;

  private static final int SELECTOR_BYTES_PER_SLOT = 2 << 10;

  /** The heap of a session with its name and metric series, without selected keys or refusals. */
  private static final long SESSION_BYTES = 1_152;

  /** The heap of a refusal, without the characters of its text. */
  private static final long REFUSAL_BYTES = 112;

  private final String node;
  private final long start;
  private final Ticker ticker;
  private final SortedMap<String, WatcherSession> sessions = new TreeMap<>();
  private final Set<Waiting> waiting = new LinkedHashSet<>();
  private final SharedSlots slots = new SharedSlots(NAMES_MAX);
  private long version = 1;
  private long names;
  private long textChars;

  /**
   * @param node id of this node
   * @param start distinguishes the versions of this process from those before a restart
   */
  public WatcherRegistry(String node, long start, Ticker ticker) {
    this.node = node;
    this.start = start;
    this.ticker = ticker;
  }

  /**
   * All watchers at one moment.
   *
   * @param version changes whenever {@code watchers} does; at least 1
   * @param watchers in the order of their names
   */
  public record Snapshot(long version, List<Known> watchers) {
    public Snapshot {
      watchers = List.copyOf(watchers);
    }
  }

  /** A caller that waits for a change. Closing it ends the wait. */
  @FunctionalInterface
  public interface Subscription extends AutoCloseable {
    @Override
    void close();
  }

  /** A watcher that this node knows. */
  public record Known(WatcherProgress standing, Selector selector) {}

  /** Distinguishes the versions of this process from those before a restart. */
  public long start() {
    return start;
  }

  @Override
  public Opening open(WatcherName name, Selector selector, Share share) {
    WatcherSession session;
    List<Waiting> waiters;
    synchronized (this) {
      WatcherSession before = sessions.get(name.name());
      if (before != null && before.incarnation > name.incarnation()) {
        return fenced(
            String.format(
                Locale.ROOT,
                "incarnation %d of watcher %s is already registered, and is newer than %d",
                before.incarnation,
                name.name(),
                name.incarnation()));
      }
      Share owner = before == null ? share : before.share;
      if (!resize(owner, before == null ? 0 : slots(before.selector), slots(selector))
          && !(before == null && retire() && resize(owner, 0, slots(selector)))) {
        return new Turned(
            Reason.LIMIT_REACHED,
            share.exempt()
                ? "this node already has the maximum of " + NAMES_MAX + " named watchers"
                : share.refusal(NAMES_MAX, "named watchers"));
      }
      session = new WatcherSession(name, selector, owner);
      if (before == null) {
        names++;
      } else if (before.incarnation == name.incarnation()) {
        session.takeOver(before);
      } else {
        before.forgetRefusals(before.refusals);
      }
      sessions.put(name.name(), session);
      waiters = changed();
    }
    waiters.forEach(Waiting::announce);
    return session;
  }

  /** A selector outlives its watch and that watch's memory, so a large one takes more slots. */
  private static int slots(Selector selector) {
    return 1 + (int) (selector.sizeBytes() / SELECTOR_BYTES_PER_SLOT);
  }

  /** Changes the slots that a name holds, unless there are too few. */
  private boolean resize(Share share, int from, int to) {
    int held = from;
    while (held < to && slots.tryTake(share)) {
      held++;
    }
    boolean fits = held >= to;
    for (; held > (fits ? to : from); held--) {
      slots.giveBack(share);
    }
    return fits;
  }

  /** Forgets watchers that have been gone for too long. To be called regularly. */
  public void sweep() {
    List<Waiting> waiters;
    synchronized (this) {
      waiters = retire() ? changed() : List.of();
    }
    waiters.forEach(Waiting::announce);
  }

  private boolean retire() {
    long now = ticker.nanos();
    boolean retired = sessions.values().removeIf(session -> session.isRetired(now));
    if (retired) {
      names++;
    }
    return retired;
  }

  /** All watchers that are known now. */
  public synchronized Snapshot snapshot() {
    List<Known> known = new ArrayList<>(sessions.size());
    for (WatcherSession session : sessions.values()) {
      known.add(new Known(session.standing(), session.selector));
    }
    return new Snapshot(version, known);
  }

  /** Grows whenever a name is added or removed. */
  public synchronized long namesVersion() {
    return names;
  }

  /** The number of known names. */
  public synchronized int count() {
    return sessions.size();
  }

  /** The approximate heap of all watchers. It outlives their streams, so no call is charged. */
  public synchronized long sizeBytes() {
    long bytes = textChars * Character.BYTES;
    for (WatcherSession session : sessions.values()) {
      bytes += SESSION_BYTES + session.selector.sizeBytes();
      bytes += REFUSAL_BYTES * session.refusals.size();
    }
    return bytes;
  }

  /** The known names. */
  public synchronized SortedSet<String> names() {
    return new TreeSet<>(sessions.keySet());
  }

  /** The revision that {@code name} has applied. Empty if the name is not known. */
  public synchronized OptionalLong applied(String name) {
    WatcherSession session = sessions.get(name);
    return session == null ? OptionalLong.empty() : OptionalLong.of(session.applied);
  }

  /**
   * Runs {@code action} once, as soon as the version differs from {@code seen}: at once, or on the
   * thread that makes the change. The action must not delay that thread.
   */
  public Subscription whenChanged(long seen, Runnable action) {
    Waiting one = new Waiting(action);
    boolean already;
    synchronized (this) {
      already = version != seen;
      if (!already) {
        waiting.add(one);
      }
    }
    if (already) {
      one.announce();
    }
    return () -> forget(one);
  }

  /** The number of callers that wait for a change. */
  public synchronized int waiting() {
    return waiting.size();
  }

  private synchronized void forget(Waiting one) {
    waiting.remove(one);
  }

  /** The callers to notify after the lock is released. */
  private List<Waiting> changed() {
    version++;
    if (waiting.isEmpty()) {
      return List.of();
    }
    List<Waiting> waiters = List.copyOf(waiting);
    waiting.clear();
    return waiters;
  }

  private static Turned fenced(String message) {
    return new Turned(Reason.FENCED, message);
  }

  /** Compared by identity. */
  private static final class Waiting {
    private final Runnable action;

    Waiting(Runnable action) {
      this.action = action;
    }

    void announce() {
      action.run();
    }
  }

  /** The stream that currently holds a name. All fields are guarded by the registry's lock. */
  private final class WatcherSession implements Seat {
    private final String name;
    private final long incarnation;
    private final Selector selector;
    private long applied;
    private final NavigableMap<Long, String> refusals = new TreeMap<>();
    private boolean connected = true;
    private long leftNanos;

    /** Of the caller that first used the name. */
    private final Share share;

    WatcherSession(WatcherName name, Selector selector, Share share) {
      this.share = share;
      this.name = name.name();
      this.incarnation = name.incarnation();
      this.selector = selector;
    }

    boolean isRetired(long now) {
      boolean retired = !connected && now - leftNanos >= RETENTION.toNanos();
      if (retired) {
        resize(share, slots(selector), 0);
        forgetRefusals(refusals);
      }
      return retired;
    }

    /** Forgets some of its refusals, with their texts. */
    void forgetRefusals(Map<Long, String> some) {
      some.values().forEach(text -> textChars -= text.length());
      some.clear();
    }

    /** Keeps the reports of the same incarnation's previous stream. */
    void takeOver(WatcherSession before) {
      applied = before.applied;
      refusals.putAll(before.refusals);
    }

    WatcherProgress standing() {
      Map.Entry<Long, String> refused = refusals.firstEntry();
      Map.Entry<Long, String> last = refusals.size() > 1 ? refusals.lastEntry() : null;
      return new WatcherProgress(
          name,
          node,
          incarnation,
          applied,
          refused == null ? 0 : refused.getKey(),
          refused == null ? "" : refused.getValue(),
          connected,
          last == null ? 0 : last.getKey(),
          last == null ? "" : last.getValue());
    }

    @Override
    public Optional<Turned> report(long revision, String why) {
      List<Waiting> waiters;
      synchronized (WatcherRegistry.this) {
        if (sessions.get(name) != this || !connected) {
          return Optional.of(
              fenced(
                  String.format(
                      Locale.ROOT,
                      "watcher %s (incarnation %d) is no longer registered on this stream",
                      name,
                      incarnation)));
        }
        boolean isNew = why.isEmpty() ? apply(revision) : refuse(revision, why);
        waiters = isNew ? changed() : List.of();
      }
      waiters.forEach(Waiting::announce);
      return Optional.empty();
    }

    private boolean apply(long revision) {
      if (revision <= applied) {
        return false;
      }
      applied = revision;
      forgetRefusals(refusals.headMap(revision, true));
      return true;
    }

    private boolean refuse(long revision, String why) {
      if (revision <= applied) {
        return false;
      }
      WatcherProgress before = standing();
      forgetRefusals(refusals.subMap(revision, true, revision, true));
      String text = textChars + why.length() > TEXTS_MAX_CHARS ? "" : why;
      textChars += text.length();
      refusals.put(revision, text);
      if (refusals.size() > REFUSALS_MAX + 1) {
        long dropped = refusals.lowerKey(refusals.lastKey());
        forgetRefusals(refusals.subMap(dropped, true, dropped, true));
      }
      return !standing().equals(before);
    }

    @Override
    public void close() {
      List<Waiting> waiters;
      synchronized (WatcherRegistry.this) {
        if (sessions.get(name) != this || !connected) {
          return;
        }
        connected = false;
        leftNanos = ticker.nanos();
        waiters = changed();
      }
      waiters.forEach(Waiting::announce);
    }
  }
}
