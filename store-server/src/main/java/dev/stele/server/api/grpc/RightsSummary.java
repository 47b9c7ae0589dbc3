// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import static dev.stele.server.core.auth.Access.READ;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.CallerRights;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.View;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/** Tells a caller what it can use, so that it need not find out by being refused. */
final class RightsSummary {
  private static final int MAX_ENTRIES = 256;

  /** Each costs a seek. A tenant has two ranges per kind. */
  private static final int MAX_RANGES = 8_192;

  private RightsSummary() {}

  static CallerRights of(View view, Rights rights) {
    CallerRights.Builder summary =
        CallerRights.newBuilder()
            .setCluster(rights.cluster(READ) != Verdict.REFUSED)
            .setWatchers(rights.allWatchers(READ) != Verdict.REFUSED)
            .setPermissions(mayRead(rights, Permissions.KEYS));
    summary.addAllRules(first(MAX_ENTRIES, rights.rules().distinct(), summary));
    if (mayRead(rights, KeyRange.ALL)) {
      return summary.addPrefixes(ByteString.EMPTY).build();
    }
    Stream<KeyRange> named = Stream.concat(tenantRanges(view, rights), rights.readRanges());
    Stream<KeyRange> readable =
        first(MAX_RANGES, named, summary).stream()
            .map(range -> range.isSingle() ? range : KeyRange.prefix(range.from()))
            .filter(range -> mayRead(rights, range) && hasRows(view, range))
            .distinct();
    addOutermost(first(MAX_ENTRIES, readable, summary), summary);
    return summary.build();
  }

  private static void addOutermost(List<KeyRange> ranges, CallerRights.Builder summary) {
    Comparator<KeyRange> order =
        Comparator.comparing(KeyRange::from).thenComparing(KeyRange::isSingle);
    Bytes outer = null;
    for (KeyRange range : ranges.stream().sorted(order).toList()) {
      if (outer != null && range.from().startsWith(outer)) {
        continue;
      }
      ByteString from = ByteString.copyFrom(range.from().unsafeArray());
      if (range.isSingle()) {
        summary.addKeys(from);
      } else {
        summary.addPrefixes(from);
        outer = range.from();
      }
    }
  }

  private static Stream<KeyRange> tenantRanges(View view, Rights rights) {
    List<String> kinds = new ArrayList<>(Kinds.all(view).keySet());
    kinds.add(KindNames.LEASE);
    return rights.tenants().byName().toMap().keySet().stream()
        .filter(name -> rights.hasTenant(READ, name))
        .flatMap(name -> rights.tenants().ranges(name, kinds).stream());
  }

  /** A deleted key counts, because its history can still be read, unless its kind is gone. */
  private static boolean hasRows(View view, KeyRange range) {
    AtomicBoolean found = new AtomicBoolean();
    view.scan(
        range,
        row -> {
          String kind = row.key().kind();
          found.set(kind.equals(KindNames.LEASE) || Kinds.policy(view, kind).isPresent());
          return false;
        });
    return found.get();
  }

  private static boolean mayRead(Rights rights, KeyRange range) {
    return rights.range(READ, range) != Verdict.REFUSED;
  }

  private static <T> List<T> first(int max, Stream<T> all, CallerRights.Builder summary) {
    List<T> taken = all.limit(max + 1L).toList();
    if (taken.size() <= max) {
      return taken;
    }
    summary.setMore(true);
    return taken.subList(0, max);
  }
}
