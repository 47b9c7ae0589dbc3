// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The expected content of a registry, calculated in the simplest way: it keeps all streams with all
 * their reports, and goes through them for each question.
 */
final class WatcherModel {
  private final List<Reported> streams = new ArrayList<>();

  /** A stream that was accepted. */
  static final class Reported {
    private final String name;
    private final long incarnation;
    private final Selector selector;
    private final List<Long> applied = new ArrayList<>();
    private final Map<Long, String> refused = new HashMap<>();
    private long leftNanos = -1;

    Reported(String name, long incarnation, Selector selector) {
      this.name = name;
      this.incarnation = incarnation;
      this.selector = selector;
    }
  }

  Optional<Reported> open(String name, long incarnation, Selector selector, long now) {
    Optional<Reported> latest = latest(name, now);
    if (latest.isPresent() && latest.get().incarnation > incarnation) {
      return Optional.empty();
    }
    Reported opened = new Reported(name, incarnation, selector);
    if (latest.isPresent() && latest.get().incarnation == incarnation) {
      opened.applied.addAll(latest.get().applied);
      opened.refused.putAll(latest.get().refused);
    }
    streams.add(opened);
    return Optional.of(opened);
  }

  /** Whether the report is accepted. */
  boolean report(Reported stream, long revision, String refusal, long now) {
    if (stream.leftNanos >= 0 || latest(stream.name, now).orElse(null) != stream) {
      return false;
    }
    if (refusal.isEmpty()) {
      stream.applied.add(revision);
    } else {
      stream.refused.put(revision, refusal);
    }
    return true;
  }

  void close(Reported stream, long now) {
    if (stream.leftNanos < 0) {
      stream.leftNanos = now;
    }
  }

  /** The latest accepted stream of a name. Empty if it is forgotten. */
  private Optional<Reported> latest(String name, long now) {
    return streams.stream()
        .filter(stream -> stream.name.equals(name))
        .reduce((one, later) -> later)
        .filter(stream ->
            stream.leftNanos < 0 || now - stream.leftNanos < WatcherRegistry.RETENTION.toNanos());
  }

  List<WatcherRegistry.Known> known(long now) {
    return streams.stream()
        .map(stream -> stream.name)
        .distinct()
        .sorted()
        .flatMap(name -> latest(name, now).stream())
        .map(WatcherModel::known)
        .toList();
  }

  private static WatcherRegistry.Known known(Reported stream) {
    long applied = stream.applied.stream().mapToLong(Long::longValue).max().orElse(0);
    Optional<Long> refused =
        stream.refused.keySet().stream()
            .filter(revision -> revision > applied)
            .min(Comparator.naturalOrder());
    Optional<Long> last =
        stream.refused.keySet().stream()
            .filter(revision -> revision > refused.orElse(Long.MAX_VALUE))
            .max(Comparator.naturalOrder());
    return new WatcherRegistry.Known(
        new WatcherProgress(
            stream.name,
            "n1",
            stream.incarnation,
            applied,
            refused.orElse(0L),
            refused.map(stream.refused::get).orElse(""),
            stream.leftNanos < 0,
            last.orElse(0L),
            last.map(stream.refused::get).orElse("")),
        stream.selector);
  }
}
