// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import com.google.protobuf.ByteString;
import dev.stele.proto.peer.v1.WatchersRequest;
import dev.stele.proto.v1.AwaitAppliedRequest;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.server.admission.WriteAdmission;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.View;
import dev.stele.server.peer.WatcherFilter;
import dev.stele.server.request.RefusedException;
import dev.stele.server.watch.AppliedQuery;
import dev.stele.server.watch.RequiredWatchers;
import dev.stele.server.watch.WatcherName;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/** Parses queries about whether a revision was applied. */
public final class AppliedParser {
  private static final String EXPECTED = "expected";

  private AppliedParser() {}

  public record Parsed(AppliedQuery query, WatcherFilter filter) {}

  public static Parsed asked(AwaitAppliedRequest request) {
    long revision = RequestFields.atLeastOne(request.getRevision(), "revision");
    WatcherFilter filter = filter(request.hasSelector(), request.getSelector(), request.getKey());
    SortedSet<String> expected = expected(request);
    RequiredWatchers need =
        switch (request.getNeedCase()) {
          case COUNT -> count(request.getCount(), expected.size());
          case PERCENT -> percent(request.getPercent());
          case NEED_NOT_SET -> new RequiredWatchers.All();
        };
    return new Parsed(new AppliedQuery(revision, expected, need), filter);
  }

  /** Refuses kinds of the selector that {@code view} does not know. */
  public static void requireKnownKinds(AwaitAppliedRequest request, View view) {
    List<String> kinds = request.getSelector().getKindsList();
    for (int i = 0; i < kinds.size(); i++) {
      String kind = kinds.get(i);
      if (!kind.equals(KindNames.LEASE) && Kinds.policy(view, kind).isEmpty()) {
        String field = "selector.kinds[" + i + "]";
        throw new RefusedException(
            Reason.UNKNOWN_KIND, field, WriteAdmission.unknownKind(kind, field));
      }
    }
  }

  private static SortedSet<String> expected(AwaitAppliedRequest request) {
    int count = request.getExpectedCount();
    if (count > AppliedQuery.EXPECTED_MAX) {
      throw invalid(
          EXPECTED,
          "holds " + count + " names, at most " + AppliedQuery.EXPECTED_MAX + " are allowed");
    }
    SortedSet<String> expected = new TreeSet<>();
    for (int i = 0; i < count; i++) {
      String field = EXPECTED + "[" + i + "]";
      WatcherName.violation(request.getExpected(i))
          .ifPresent(violation -> {
            throw invalid(field, violation);
          });
      if (!expected.add(request.getExpected(i))) {
        throw invalid(field, "is named twice");
      }
    }
    return expected;
  }

  private static RequiredWatchers count(int count, int expected) {
    int most = expected == 0 ? AppliedQuery.EXPECTED_MAX : expected;
    if (count < 1 || count > most) {
      throw invalid(
          "count", "is " + Integer.toUnsignedString(count) + ", 1 to " + most + " are allowed");
    }
    return new RequiredWatchers.Count(count);
  }

  private static RequiredWatchers percent(int percent) {
    if (percent < 1 || percent > 100) {
      throw invalid(
          "percent", "is %s, 1 to 100 are allowed".formatted(Integer.toUnsignedString(percent)));
    }
    return new RequiredWatchers.Percent(percent);
  }

  /** The filter of another node's query. */
  public static WatcherFilter filter(WatchersRequest request) {
    return filter(request.hasSelector(), request.getSelector(), request.getKey());
  }

  private static WatcherFilter filter(boolean hasSelector, WatchSelector selector, ByteString key) {
    return new WatcherFilter(
        hasSelector ? Optional.of(WatchParser.selector(selector, "selector")) : Optional.empty(),
        key.isEmpty() ? Optional.empty() : Optional.of(RequestFields.key(key, "key")));
  }
}
