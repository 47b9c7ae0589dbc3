// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.watch.AppliedDecision.AppliedVerdict.Judged;
import dev.stele.server.watch.AppliedDecision.AppliedVerdict.Outcome;
import dev.stele.server.watch.AppliedDecision.AppliedVerdict.State;
import dev.stele.server.watch.WatchSpec.WatcherName;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides whether the required watchers have applied a revision. The result depends only on what
 * the nodes reported.
 *
 * <p>It never guesses that a revision was applied. If a node was not heard, it may have the newest
 * stream of any watcher, so the outcome is INCOMPLETE whatever the other nodes reported. A watcher
 * without a stream counts as not having applied the revision, because nobody knows what it has done
 * since. If no watcher is known, nobody has applied anything.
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
   * @param complete whether every node was heard
   */
  public static AppliedVerdict decide(
      AppliedQuestion question, Map<String, WatcherProgress> newest, boolean complete) {
    List<Judged> watchers =
        question.expected().isEmpty()
            ? newest.values().stream().map(known -> judged(question, known)).toList()
            : question.expected().stream()
                .map(name -> newest.getOrDefault(name, WatcherProgress.unheardOf(name)))
                .map(known -> judged(question, known))
                .toList();
    return new AppliedVerdict(complete ? told(question, watchers) : Outcome.INCOMPLETE, watchers);
  }

  private static Outcome told(AppliedQuestion question, List<Judged> watchers) {
    long needed = needed(question.need(), watchers.size());
    if (count(watchers, State.APPLIED) >= needed) {
      return Outcome.APPLIED;
    }
    long refused = count(watchers, State.REFUSED);
    boolean othersMayCome =
        question.expected().isEmpty() && question.need() instanceof RequiredWatchers.Count;
    return refused > 0 && watchers.size() - refused < needed && !othersMayCome
        ? Outcome.REFUSED
        : Outcome.LAGGING;
  }

  private static long needed(RequiredWatchers need, int watchers) {
    if (need instanceof RequiredWatchers.Count count) {
      return count.watchers();
    }
    long percent = need instanceof RequiredWatchers.Percent part ? part.percent() : 100;
    return Math.max(1, (watchers * percent + 99) / 100);
  }

  private static long count(List<Judged> watchers, State state) {
    return watchers.stream().filter(watcher -> watcher.state() == state).count();
  }

  private static Judged judged(AppliedQuestion question, WatcherProgress standing) {
    return new Judged(standing, state(question.revision(), standing));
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

  /**
   * Asks whether a revision was applied.
   *
   * @param revision at least 1
   * @param expected the names that count; empty for all known ones
   * @param need how many of them must have applied it
   */
  public record AppliedQuestion(long revision, SortedSet<String> expected, RequiredWatchers need) {
    /** The most names that may be expected. */
    public static final int EXPECTED_MAX = 10_000;

    public AppliedQuestion {
      expected = Collections.unmodifiableSortedSet(new TreeSet<>(expected));
    }
  }

  /**
   * The answer to a question.
   *
   * @param watchers those that count, in the order of their names
   */
  public record AppliedVerdict(Outcome outcome, List<Judged> watchers) {
    public AppliedVerdict {
      watchers = List.copyOf(watchers);
    }

    /** Whether the outcome is final, as far as anybody knows: waiting would not change it. */
    public boolean settled() {
      return outcome == Outcome.APPLIED || outcome == Outcome.REFUSED;
    }

    /** The possible outcomes. */
    public enum Outcome {
      /** Enough watchers have applied the revision. */
      APPLIED,
      /** Not enough watchers have applied the revision yet. */
      LAGGING,
      /** Too many watchers have refused the revision. */
      REFUSED,
      /** A node was not heard, so the question can't be answered. */
      INCOMPLETE
    }

    /** A watcher and how it was counted. */
    public record Judged(WatcherProgress standing, State state) {}

    /** How a watcher is counted. */
    public enum State {
      /** Its stream is open and it has applied the revision. */
      APPLIED,
      /** It refused this revision, or an earlier one that it has not applied since. */
      REFUSED,
      /** Its stream is open, but it has not reported this revision yet. */
      LAGGING,
      /** It has no stream, whatever it reported before. */
      AWAY
    }
  }

  /**
   * How far a named watcher is, according to one node.
   *
   * @param node that has, or had, its stream; empty if no node knows the watcher
   * @param incarnation 0 if no node knows the watcher
   * @param applied the revision through which it has applied everything; 0 if it reported nothing
   * @param refused the earliest revision that it refused and has not applied since; 0 if there is
   *     none
   * @param refusal why it refused that revision
   * @param connected whether its stream is open
   * @param lastRefused the latest revision that it refused and has not applied since; 0 unless it
   *     is later than {@code refused}
   * @param lastRefusal why it refused that revision
   */
  public record WatcherProgress(
      String name,
      String node,
      long incarnation,
      long applied,
      long refused,
      String refusal,
      boolean connected,
      long lastRefused,
      String lastRefusal) {
    /**
     * If two nodes report the same name, the greater report counts: that of the newer stream. If a
     * watcher wrongly uses an incarnation twice, the lower of its two revisions counts.
     */
    static final Comparator<WatcherProgress> BY_NEWNESS =
        Comparator.comparingLong(WatcherProgress::incarnation)
            .thenComparing(WatcherProgress::connected)
            .thenComparing(Comparator.comparingLong(WatcherProgress::applied).reversed())
            .thenComparing(WatcherProgress::node);

    /** A watcher with at most one refusal. */
    public WatcherProgress(
        String name,
        String node,
        long incarnation,
        long applied,
        long refused,
        String refusal,
        boolean connected) {
      this(name, node, incarnation, applied, refused, refusal, connected, 0, "");
    }

    /** A watcher that no node knows. */
    public static WatcherProgress unheardOf(String name) {
      return new WatcherProgress(name, "", 0, 0, 0, "", false);
    }
  }

  /** How many watchers must have applied a revision. */
  public sealed interface RequiredWatchers {
    /** All expected watchers, or all known ones if none is expected. */
    record All() implements RequiredWatchers {}

    /**
     * @param watchers at least 1
     */
    record Count(int watchers) implements RequiredWatchers {}

    /**
     * A share of the expected watchers, or of all known ones if none is expected.
     *
     * @param percent 1 to 100
     */
    record Percent(int percent) implements RequiredWatchers {}
  }
}
