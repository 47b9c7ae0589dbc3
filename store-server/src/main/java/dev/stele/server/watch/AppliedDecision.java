// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.watch.AppliedVerdict.Evaluated;
import dev.stele.server.watch.AppliedVerdict.Outcome;
import dev.stele.server.watch.AppliedVerdict.State;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Decides whether the required watchers have applied a revision. The result depends only on what
 * the nodes reported.
 *
 * <p>It never assumes that a revision was applied. A node that did not respond may have the newest
 * stream of any watcher, so the outcome is INCOMPLETE whatever the other nodes reported. A watcher
 * without a stream counts as not having applied the revision, because its state since then is
 * unknown. If no watcher is known, the revision counts as not applied.
 */
public final class AppliedDecision {
  private AppliedDecision() {}

  /**
   * The report that counts for each name: that of its newest stream.
   *
   * @param standings reports about watchers that may count
   * @param others streams that may not count; if the newest stream of a name is one of them, the
   *     name is left out
   */
  public static SortedMap<String, WatcherProgress> newest(
      Collection<WatcherProgress> standings, Collection<WatcherName> others) {
    SortedMap<String, WatcherProgress> newest = new TreeMap<>();
    for (WatcherProgress standing : standings) {
      newest.merge(
          standing.name(),
          standing,
          (one, other) -> WatcherProgress.BY_NEWNESS.compare(one, other) >= 0 ? one : other);
    }
    for (WatcherName other : others) {
      WatcherProgress known = newest.get(other.name());
      if (known != null && known.incarnation() <= other.incarnation()) {
        newest.remove(other.name());
      }
    }
    return newest;
  }

  /**
   * @param newest report for each name that is known and may count
   * @param complete whether every node responded
   */
  public static AppliedVerdict decide(
      AppliedQuery query, Map<String, WatcherProgress> newest, boolean complete) {
    List<Evaluated> watchers =
        query.expected().isEmpty()
            ? newest.values().stream().map(known -> evaluated(query, known)).toList()
            : query.expected().stream()
                .map(name -> newest.getOrDefault(name, WatcherProgress.unheardOf(name)))
                .map(known -> evaluated(query, known))
                .toList();
    return new AppliedVerdict(complete ? outcome(query, watchers) : Outcome.INCOMPLETE, watchers);
  }

  private static Outcome outcome(AppliedQuery query, List<Evaluated> watchers) {
    long needed = needed(query.need(), watchers.size());
    if (count(watchers, State.APPLIED) >= needed) {
      return Outcome.APPLIED;
    }
    long refused = count(watchers, State.REFUSED);
    boolean othersMayCome =
        query.expected().isEmpty() && query.need() instanceof RequiredWatchers.Count;
    return refused > 0 && watchers.size() - refused < needed && !othersMayCome
        ? Outcome.REFUSED
        : Outcome.LAGGING;
  }

  private static long needed(RequiredWatchers need, int watchers) {
    return switch (need) {
      case RequiredWatchers.Count count -> count.watchers();
      case RequiredWatchers.Percent part ->
          Math.max(1, ((long) watchers * part.percent() + 99) / 100);
      case RequiredWatchers.All _ -> Math.max(1, watchers);
    };
  }

  private static long count(List<Evaluated> watchers, State state) {
    return watchers.stream().filter(watcher -> watcher.state() == state).count();
  }

  private static Evaluated evaluated(AppliedQuery query, WatcherProgress standing) {
    return new Evaluated(standing, state(query.revision(), standing));
  }

  private static State state(long revision, WatcherProgress standing) {
    if (!standing.connected()) {
      return State.AWAY;
    }
    if (standing.applied() >= revision) {
      return State.APPLIED;
    }
    return standing.refused() != 0 && standing.refused() <= revision
        ? State.REFUSED
        : State.LAGGING;
  }
}
