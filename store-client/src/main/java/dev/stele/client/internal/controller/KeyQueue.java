// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.WorkQueue.Lane;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Which key is next. It holds each once, and none that is being worked on. It knows no clock and no
 * thread: whoever has it says what time it is. Not thread-safe.
 */
class KeyQueue<K> {
  /** One key in so many that are taken is of the bulk, if there is any. */
  static final int BULK_TURN = 8;

  /** The pause after a first failure. */
  static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** The longest pause. */
  static final long LAST_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(5);

  /** Of a pause, so much is left to the lot. */
  static final double LOT = 0.2;

  private static final int MAX_DOUBLINGS = 13;

  private final Map<K, Entry<K>> entries = new HashMap<>();
  private final Map<Lane, Set<K>> ready = new EnumMap<>(Lane.class);
  private final TreeSet<Entry<K>> later =
      new TreeSet<>(
          Comparator.<Entry<K>>comparingLong(entry -> entry.dueNanos)
              .thenComparingLong(entry -> entry.number));
  private long numbers;
  private int takenOfChanges;

  /** A key that waits, is worked on, or has failed. Times count from an origin of the owner's. */
  private static final class Entry<K> {
    private final K key;
    private final long number;
    private boolean taken;
    private @Nullable Lane lane;
    private long dueNanos;
    private long readyNanos;
    private int failures;

    private Entry(K key, long number) {
      this.key = key;
      this.number = number;
    }
  }

  /** An empty queue. */
  KeyQueue() {
    for (Lane lane : Lane.values()) {
      ready.put(lane, new LinkedHashSet<>());
    }
  }

  /** What a pause after so many failures in a row is, the last one included. */
  static long pauseNanos(int failures, double random) {
    long pause = FIRST_PAUSE_NANOS << Math.min(MAX_DOUBLINGS, Math.max(0, failures - 1));
    return (long) (Math.min(LAST_PAUSE_NANOS, pause) * (1 - LOT * random));
  }

  /**
   * Adds a key, not before {@code dueNanos}. One that waits keeps the earlier time and the better
   * lane; one that is being worked on comes again afterwards.
   */
  void add(K key, Lane lane, long dueNanos, long nowNanos) {
    numbers++;
    Entry<K> entry = entries.computeIfAbsent(key, first -> new Entry<>(first, numbers));
    Lane before = entry.lane;
    long due = before == null ? dueNanos : Math.min(dueNanos, entry.dueNanos);
    Lane better = before == null || lane.compareTo(before) < 0 ? lane : before;
    if (before == better && due == entry.dueNanos) {
      return;
    }
    if (!entry.taken) {
      leave(entry);
    }
    entry.lane = better;
    entry.dueNanos = due;
    if (!entry.taken) {
      join(entry, nowNanos);
    }
  }

  private void leave(Entry<K> entry) {
    if (entry.lane != null && !later.remove(entry)) {
      lane(entry.lane).remove(entry.key);
    }
  }

  private void join(Entry<K> entry, long nowNanos) {
    Lane lane = entry.lane;
    if (lane == null) {
      return;
    }
    if (entry.dueNanos > nowNanos) {
      later.add(entry);
    } else {
      entry.readyNanos = nowNanos;
      lane(lane).add(entry.key);
    }
  }

  private Set<K> lane(Lane lane) {
    Set<K> keys = ready.get(lane);
    if (keys == null) {
      throw new IllegalStateException("no lane " + lane);
    }
    return keys;
  }

  /**
   * Takes the next key, which nobody else gets before it is {@link #done}; null when none is due.
   */
  @Nullable K poll(long nowNanos) {
    while (!later.isEmpty() && later.first().dueNanos <= nowNanos) {
      join(later.pollFirst(), nowNanos);
    }
    Lane lane = next();
    Set<K> from = lane(lane);
    if (from.isEmpty()) {
      return null;
    }
    takenOfChanges = lane == Lane.BULK ? 0 : Math.min(BULK_TURN, takenOfChanges + 1);
    K key = from.iterator().next();
    from.remove(key);
    Entry<K> entry = entry(key);
    entry.taken = true;
    entry.lane = null;
    return key;
  }

  /** Where the next key comes from, if there is one. */
  Lane next() {
    boolean turn = takenOfChanges >= BULK_TURN - 1;
    boolean bulk = !lane(Lane.BULK).isEmpty() && (turn || lane(Lane.CHANGE).isEmpty());
    return bulk ? Lane.BULK : Lane.CHANGE;
  }

  private Entry<K> entry(K key) {
    Entry<K> entry = entries.get(key);
    if (entry == null) {
      throw new IllegalStateException(key + " was not taken");
    }
    return entry;
  }

  /** The work on a key has succeeded: its failures are forgotten. */
  void succeeded(K key) {
    entry(key).failures = 0;
  }

  /** The work on a key has failed; gives how often it did in a row. */
  int failed(K key) {
    Entry<K> entry = entry(key);
    entry.failures++;
    return entry.failures;
  }

  /** The work on a key has ended. It is free for the next who takes it. */
  void done(K key, long nowNanos) {
    Entry<K> entry = entry(key);
    entry.taken = false;
    if (entry.lane != null) {
      join(entry, nowNanos);
    } else if (entry.failures == 0) {
      entries.remove(key);
    }
  }

  /** When the next key is due that is not yet; empty when there is none. */
  OptionalLong nextNanos() {
    return later.isEmpty() ? OptionalLong.empty() : OptionalLong.of(later.first().dueNanos);
  }

  /** Keys that are here for any reason. */
  int size() {
    return entries.size();
  }

  /** Keys that could be taken now. */
  int ready(Lane lane) {
    return lane(lane).size();
  }

  /** Since when the first key of a lane could have been taken; empty when none can. */
  OptionalLong oldestNanos(Lane lane) {
    Set<K> keys = lane(lane);
    return keys.isEmpty()
        ? OptionalLong.empty()
        : OptionalLong.of(entry(keys.iterator().next()).readyNanos);
  }

  /** Forgets all keys but those that are being worked on, which don't come again either. */
  void clear() {
    later.clear();
    ready.values().forEach(Set::clear);
    entries.values().removeIf(entry -> !entry.taken);
    entries
        .values()
        .forEach(
            entry -> {
              entry.lane = null;
              entry.failures = 0;
            });
  }
}
