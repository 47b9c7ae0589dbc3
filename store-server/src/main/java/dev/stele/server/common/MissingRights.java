// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.view.Need;
import dev.stele.server.core.view.View;
import dev.stele.server.port.Ticker;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The permissions that callers have needed and lacked. They are checked again when they are read,
 * so a later grant counts. Thread-safe.
 */
public final class MissingRights {
  /** Beyond this many for one caller, keys are merged into ranges. */
  static final int NEEDS_MAX = 64;

  private static final int ROW_BYTES = 256;
  private static final int NEED_BYTES = 192;
  private static final int NAME_BYTES = 48;

  private final Ticker ticker;

  /** For each caller, when it last had each need. */
  private final RecentTable<Subject, Map<Need, Long>> table;

  /** What grants match. It outlasts the caller's certificates and tokens. */
  private record Subject(String name, List<String> groups) {}

  /**
   * What a caller still lacks.
   *
   * @param age the time since it last needed any of it
   */
  public record Unmet(String caller, List<Need> needs, Duration age) {}

  private record Timed(Need need, long nanos) {}

  private record Group(Access access, String prefix) {}

  public MissingRights(Ticker ticker) {
    this.ticker = ticker;
    table = new RecentTable<>(ticker);
  }

  /** Records that {@code caller} has these needs now. */
  public synchronized void add(Principal caller, List<Need> needs) {
    if (needs.isEmpty() || caller.kind() == Principal.Kind.NODE) {
      return;
    }
    Subject subject = new Subject(caller.name(), caller.groups());
    Map<Need, Long> known = table.get(subject);
    Map<Need, Long> all = known == null ? new HashMap<>() : known;
    long now = ticker.nanos();
    for (Need need : needs) {
      all.put(need, now);
      if (all.size() > NEEDS_MAX) {
        shrink(all);
      }
    }
    table.put(subject, all, bytes(subject, all));
  }

  /** A merged need asks for more than its parts, so merging never hides a caller. */
  private void shrink(Map<Need, Long> needs) {
    merge(needs, false);
    if (needs.size() > NEEDS_MAX / 2) {
      merge(needs, true);
    }
    if (needs.size() > NEEDS_MAX) {
      Map.Entry<Need, Long> oldest =
          Collections.min(needs.entrySet(), Map.Entry.comparingByValue());
      table.lost(oldest.getValue());
      needs.remove(oldest.getKey());
    }
  }

  /** Merges the keys of each directory, or of each kind, and the uses of each limit. */
  private static void merge(Map<Need, Long> needs, boolean byKind) {
    Map<Object, Timed> groups = new HashMap<>();
    needs.forEach((need, nanos) ->
        groups.merge(
            group(need, byKind),
            new Timed(need, nanos),
            (one, other) ->
                new Timed(union(one.need(), other.need()), Math.max(one.nanos(), nanos))));
    needs.clear();
    groups.values().forEach(each -> needs.merge(each.need(), each.nanos(), Math::max));
  }

  private static Object group(Need need, boolean byKind) {
    if (need instanceof Need.OfLimit limit) {
      return limit.of();
    }
    Need.OfRange keys = need.asRange().orElse(null);
    if (keys == null) {
      return need;
    }
    if (Permissions.isInside(keys.range())) {
      // A range that reaches beyond the permissions leaves them out, so it cannot stand for them.
      return keys.access();
    }
    String from = new String(keys.range().from().unsafeArray(), StandardCharsets.ISO_8859_1);
    int slash = byKind ? from.indexOf('/') : from.lastIndexOf('/');
    return new Group(keys.access(), from.substring(0, slash + 1));
  }

  private static Need union(Need one, Need other) {
    if (one instanceof Need.OfLimit first && other instanceof Need.OfLimit second) {
      return first.has() > second.has() ? first : second;
    }
    Need.OfRange first = one.asRange().orElseThrow();
    KeyRange left = first.range();
    KeyRange right = other.asRange().orElseThrow().range();
    Bytes from = Collections.min(List.of(left.from(), right.from()));
    Optional<Bytes> to =
        left.to().flatMap(end -> right.to().map(also -> Collections.max(List.of(end, also))));
    return new Need.OfRange(first.access(), new KeyRange(from, to));
  }

  private static int bytes(Subject subject, Map<Need, Long> needs) {
    int bytes = ROW_BYTES + subject.name().length();
    for (String group : subject.groups()) {
      bytes += NAME_BYTES + group.length();
    }
    for (Need need : needs.keySet()) {
      bytes += NEED_BYTES + length(need);
    }
    return bytes;
  }

  private static int length(Need need) {
    if (need instanceof Need.OfKey one) {
      return one.key().bytes().length();
    }
    return need instanceof Need.OfRange many
        ? many.range().from().length() + many.range().to().map(Bytes::length).orElse(0)
        : need.text().length();
  }

  /** The needs of the last {@code period} that the permissions of {@code view} do not meet. */
  public List<Unmet> unmet(View view, Duration period) {
    // A copy, because the checks may read the store, and calls must not wait for that.
    Map<Subject, Map<Need, Long>> recent = new HashMap<>();
    synchronized (this) {
      table.forEach(period, row -> recent.put(row.key(), new HashMap<>(row.value())));
    }
    long now = ticker.nanos();
    List<Unmet> all = new ArrayList<>();
    recent.forEach((subject, needs) -> {
      Rights rights =
          view.permissions()
              .ofName(subject.name(), subject.groups())
              .at(view.meta().featureLevel());
      needs.values().removeIf(nanos -> now - nanos > period.toNanos());
      needs.keySet().removeIf(need -> need.isMet(view, rights));
      if (!needs.isEmpty() && !view.permissions().isShutOut(subject.name(), subject.groups())) {
        all.add(
            new Unmet(
                subject.name(),
                needs.keySet().stream().sorted(Comparator.comparing(Need::text)).toList(),
                Duration.ofNanos(now - Collections.max(needs.values()))));
      }
    });
    return all;
  }

  /** Whether no need of the last {@code period} was dropped for lack of space. */
  public synchronized boolean covers(Duration period) {
    return table.covers(period);
  }

  synchronized void expire() {
    table.expire();
  }
}
