// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The options of a watch. Everything that can be checked without the state of the store was
 * checked.
 *
 * @param id at least 1
 * @param kinds the selector's kinds, in the order of the request
 * @param puts whether puts are delivered
 * @param deletes whether deletes are delivered; at least one of the two is
 * @param previous whether events include the fact that was replaced
 * @param latestOnly whether a watch that is behind may skip changes that a later change of the same
 *     key replaced
 * @param progressMillis the time without any message after which a progress notification is sent
 * @param stayWithoutLeader whether the watch continues while no leader is known
 * @param watcher whose reports are stored
 * @param sharedEvents whether the caller takes one message for several watches that get the same
 */
public record WatchSpec(
    long id,
    WatchSpec.Selector selector,
    List<String> kinds,
    Start start,
    boolean puts,
    boolean deletes,
    boolean previous,
    boolean latestOnly,
    long progressMillis,
    boolean stayWithoutLeader,
    Optional<WatchSpec.WatcherName> watcher,
    boolean sharedEvents) {
  /** The most kinds of one selector. */
  public static final int KINDS_MAX = 32;

  /** The most prefixes that narrow one selector. */
  public static final int PREFIXES_MAX = 256;

  /** This many kinds or prefixes take about as much memory as one watch. */
  private static final int RANGES_PER_WATCH = 16;

  /** The interval of progress notifications if the request says nothing. */
  public static final long PROGRESS_DEFAULT_MILLIS = 10_000;

  public static final long PROGRESS_MIN_MILLIS = 100;
  public static final long PROGRESS_MAX_MILLIS = 3_600_000;

  public WatchSpec {
    kinds = List.copyOf(kinds);
  }

  /** Where a watch begins. */
  public sealed interface Start {}

  /**
   * With the changes of a given revision.
   *
   * @param revision at least 1
   */
  public record From(long revision) implements Start {}

  /** After every write that was acknowledged before the request. */
  public record Now() implements Start {}

  /** With all facts as of a confirmed revision, followed by the changes after it. */
  public record InitialState() implements Start {}

  /**
   * What the watch counts against the limit. A watch of many kinds or prefixes has a range, and an
   * entry in the index, for each of them.
   */
  int weight() {
    return 1 + Math.max(kinds.size(), selector.prefixes().size()) / RANGES_PER_WATCH;
  }

  /**
   * Whether both get the same events from the same position on, and their caller takes one message
   * for both.
   */
  boolean sharesEventsWith(WatchSpec other) {
    return sharedEvents
        && other.sharedEvents
        && selector.equals(other.selector)
        && puts == other.puts
        && deletes == other.deletes
        && previous == other.previous
        && latestOnly == other.latestOnly
        && watcher.isEmpty()
        && other.watcher.isEmpty();
  }

  /** Whether the options accept {@code change}. This does not check the selector. */
  boolean wants(Change change) {
    return change instanceof Change.Put ? puts : deletes;
  }

  /**
   * Which keys are watched: those of some kinds, or those of a range.
   *
   * @param kinds sorted, without duplicates; empty if {@code range} decides
   * @param range every key if there are {@code kinds}
   * @param prefixes narrow the kinds; sorted, and none starts with another. Empty for whole kinds
   */
  public record Selector(List<String> kinds, KeyRange range, List<Bytes> prefixes) {
    /** Every key. */
    public static final Selector ALL = range(KeyRange.ALL);

    public Selector {
      kinds = List.copyOf(new TreeSet<>(kinds));
      if (!kinds.isEmpty() && !range.equals(KeyRange.ALL)) {
        throw new IllegalArgumentException("kinds go without a range");
      }
      prefixes = outermost(prefixes);
    }

    private static List<Bytes> outermost(List<Bytes> prefixes) {
      List<Bytes> kept = new ArrayList<>();
      for (Bytes prefix : new TreeSet<>(prefixes)) {
        if (kept.isEmpty() || !prefix.startsWith(kept.get(kept.size() - 1))) {
          kept.add(prefix);
        }
      }
      return List.copyOf(kept);
    }

    public static Selector kinds(List<String> kinds) {
      return new Selector(kinds, KeyRange.ALL, List.of());
    }

    public static Selector range(KeyRange range) {
      return new Selector(List.of(), range, List.of());
    }

    /** The keys of this selector's kinds that start with one of {@code keyPrefixes}. */
    public Selector narrowedTo(List<Bytes> keyPrefixes) {
      return new Selector(kinds, range, keyPrefixes);
    }

    /**
     * This selector without its prefixes. It identifies a named watcher on nodes of any release.
     */
    Selector whole() {
      return narrowedTo(List.of());
    }

    /** The selected ranges of keys, which don't overlap. */
    public List<KeyRange> ranges() {
      if (!prefixes.isEmpty()) {
        return prefixes.stream().map(KeyRange::prefix).toList();
      }
      return kinds.isEmpty()
          ? List.of(range)
          : kinds.stream().map(kind -> KeyRange.prefix(Bytes.utf8(kind + "/"))).toList();
    }

    public boolean selects(Key key) {
      if (!prefixes.isEmpty()) {
        // Only the last prefix that sorts before the key can match.
        int found = Collections.binarySearch(prefixes, key.bytes());
        return found >= 0 || (found < -1 && key.bytes().startsWith(prefixes.get(-found - 2)));
      }
      return kinds.isEmpty() ? range.contains(key) : kinds.contains(key.kind());
    }
  }

  /**
   * A watcher whose reports are stored.
   *
   * @param incarnation at least 1; the watcher raises it for each stream that it opens, at any node
   */
  public record WatcherName(String name, long incarnation) {
    /** The most characters in a name. */
    public static final int MAX_CHARS = 120;

    /** Why {@code name} is not valid, as text that follows the name of its field. */
    public static Optional<String> violation(String name) {
      if (name.isEmpty()) {
        return Optional.of("is empty");
      }
      if (name.length() > MAX_CHARS) {
        return Optional.of(
            "has " + name.length() + " characters, at most " + MAX_CHARS + " are allowed");
      }
      return name.chars().allMatch(WatcherName::allowed)
          ? Optional.empty()
          : Optional.of("holds more than letters, digits, and - _ . /");
    }

    private static boolean allowed(int c) {
      boolean letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
      return letter || (c >= '0' && c <= '9') || "-_./".indexOf(c) >= 0;
    }
  }
}
