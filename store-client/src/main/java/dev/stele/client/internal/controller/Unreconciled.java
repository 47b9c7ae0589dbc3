// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.WatchInitial;
import dev.stele.client.internal.background.ApplicationCode;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The changes that a term has not reconciled yet, by key. Not thread-safe. */
final class Unreconciled {
  private final Predicate<String> owns;
  private final Map<String, OpenKey> open = new HashMap<>();

  /** Keys that were reconciled with a state that the watch has not reached yet. */
  private final Map<String, Long> ahead = new HashMap<>();

  /** Keys that may need a cleanup. A new list shows their delete only by leaving them out. */
  private final Set<String> alive = new HashSet<>();

  /** The keys of the list that is arriving. */
  private final Set<String> listed = new HashSet<>();

  /** For each key, the last updates that a filter has rejected, until they count as reconciled. */
  private final Map<String, Ignored> ignored = new HashMap<>();

  private long listRevision;

  private record Ignored(long from, long to) {}

  /** A key with changes that are not reconciled. */
  private static final class OpenKey {
    private long first = Long.MAX_VALUE;
    private long last;
    private boolean needsWake;
    private @Nullable String stuck;
    private long stuckAt;

    /** A later change may have repaired it. */
    boolean isStuck() {
      return stuck != null && last <= stuckAt;
    }
  }

  /** The oldest unreconciled change of a stuck key. */
  record Refusal(long revision, String reason) {}

  /** {@code owns} says whether a key belongs to the term's shard. */
  Unreconciled(Predicate<String> owns) {
    this.owns = owns;
  }

  /** Nothing counts as applied until this key is reconciled. */
  void inherit(String name) {
    if (owns.test(name)) {
      open(name, 1, 1);
    }
  }

  private OpenKey open(String name, long first, long last) {
    OpenKey key = open.computeIfAbsent(name, same -> new OpenKey());
    key.first = Math.min(key.first, first);
    key.last = Math.max(key.last, last);
    return key;
  }

  /**
   * Records that a key has changed between two revisions, inclusive.
   *
   * @param needsWake whether the cache may never show the change
   * @return whether the key was stuck until now
   */
  boolean changed(String name, long first, long last, boolean needsWake) {
    long seen = ahead.getOrDefault(name, 0L);
    if (!owns.test(name) || seen >= last) {
      return false;
    }
    boolean wasStuck = open.containsKey(name) && open.get(name).isStuck();
    OpenKey key = open(name, Math.max(first, seen + 1), last);
    key.needsWake |= needsWake;
    return wasStuck && !key.isStuck();
  }

  /** The events after {@code position} were compacted, and a list replaces them. */
  void relisted(WatchInitial page, long position) {
    if (page.first()) {
      listed.clear();
    }
    for (Fact<byte[]> fact : page.facts()) {
      listed.add(fact.key().name());
      if (fact.modRevision() > position) {
        changed(fact.key().name(), position + 1, fact.modRevision(), true);
      }
    }
    if (page.last()) {
      listRevision = page.revision();
      for (String name : alive) {
        if (!listed.contains(name)) {
          changed(name, position + 1, listRevision, true);
        }
      }
      listed.clear();
    }
  }

  /**
   * A reconciliation is about to start. Returns the oldest revision that it may see: an older state
   * could have a fact whose delete was compacted, and has been reported as applied.
   */
  long starts(String name) {
    alive.add(name);
    return listRevision;
  }

  /** See {@link ReconcileReports#reconciled}. */
  void reconciled(String name, long revision, boolean exists, @Nullable String stuck) {
    if (stuck != null) {
      OpenKey key = open(name, open.containsKey(name) ? Long.MAX_VALUE : revision, revision);
      key.stuck = ApplicationCode.text(name + ": " + ApplicationCode.text(stuck));
      key.stuckAt = revision;
      return;
    }
    if (!exists) {
      alive.remove(name);
    }
    ahead.put(name, revision);
    open.computeIfPresent(
        name,
        (same, key) -> {
          key.stuck = null;
          key.first = Math.max(key.first, revision + 1);
          return key.last <= revision ? null : key;
        });
  }

  /** A reconciliation that saw revision {@code from} of a key's fact also covers {@code to}. */
  void ignored(String name, long from, long to) {
    ignored.merge(
        name,
        new Ignored(from, to),
        (old, now) -> now.from() <= old.to() ? new Ignored(old.from(), now.to()) : now);
  }

  /** Counts ignored updates as reconciled. Returns false if their first version is not yet. */
  private boolean cover(String name, Ignored updates) {
    OpenKey key = open.get(name);
    if (key == null) {
      return true;
    }
    if (key.stuck != null && key.stuckAt >= updates.from()) {
      key.stuckAt = Math.max(key.stuckAt, updates.to());
      return true;
    }
    if (key.first <= updates.from()) {
      return false;
    }
    key.first = Math.max(key.first, updates.to() + 1);
    if (key.last <= updates.to()) {
      open.remove(name);
    }
    return true;
  }

  /** The revision through which all is reconciled, given the position of the watch. */
  long reached(long position) {
    ahead.values().removeIf(seen -> seen <= position);
    ignored
        .entrySet()
        .removeIf(it -> it.getValue().to() <= position && cover(it.getKey(), it.getValue()));
    return open.values().stream().mapToLong(key -> key.first - 1).reduce(position, Math::min);
  }

  /** The keys that nothing else may queue, each with the revision that it must see. */
  Map<String, Long> takeWakes() {
    Map<String, Long> wakes = new HashMap<>();
    open.forEach((name, key) -> {
      if (key.needsWake) {
        key.needsWake = false;
        wakes.put(name, key.last);
      }
    });
    return wakes;
  }

  /** A revision that was reported as {@code applied} can no longer be refused. */
  Optional<Refusal> earliestRefusal(long applied) {
    return open.values().stream()
        .filter(OpenKey::isStuck)
        .min(Comparator.comparingLong(key -> key.first))
        .map(key -> new Refusal(Math.max(key.first, applied + 1), String.valueOf(key.stuck)));
  }

  /** Whether a stuck key saw a revision that the watch has not reached. */
  boolean isStuckAfter(long position) {
    return open.values().stream().anyMatch(key -> key.isStuck() && key.first > position);
  }
}
