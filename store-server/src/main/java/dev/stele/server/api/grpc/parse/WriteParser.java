// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import dev.stele.proto.v1.CompactRequest;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.PutRequest;
import dev.stele.server.api.grpc.parse.RequestFields.Targets;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Converts put, delete and compact requests to commands. Rejects every request that is invalid
 * regardless of the store's state.
 */
public final class WriteParser {
  private WriteParser() {}

  public static Put put(PutRequest request, int featureLevel) {
    // A revert must be able to put back whatever an etcd client wrote. The kind's policy limits it.
    boolean hasEtcdLimits =
        featureLevel >= FeatureLevels.LARGE_ETCD_PUTS && RequestFields.isEtcdKey(request.getKey());
    Key key =
        hasEtcdLimits
            ? RequestFields.key(request.getKey(), "key")
            : RequestFields.keyToPut(request.getKey(), "key");
    return new Put(
        key,
        hasEtcdLimits
            ? RequestFields.bytes(request.getBody())
            : BodyValidator.body(key, request.getBody(), "body"),
        expect(request),
        RequestFields.lease(request.hasLease(), request.getLease(), "lease"),
        RequestFields.guards(request.getGuardsList()),
        unbinds(request.getUnbind(), request.hasLease(), featureLevel, "unbind"));
  }

  /** Below the level, every put without a lease unbinds, and older nodes cannot read the field. */
  static boolean unbinds(boolean unbind, boolean hasLease, int featureLevel, String field) {
    if (unbind && hasLease) {
      throw invalid(field, "is set together with lease: set only one of them");
    }
    return unbind && featureLevel >= FeatureLevels.EXPLICIT_UNBINDING;
  }

  private static Expect expect(PutRequest request) {
    return switch (request.getExpectCase()) {
      case IF_REVISION ->
          new Expect.AtRevision(RequestFields.atLeastOne(request.getIfRevision(), "if_revision"));
      case IF_ABSENT -> {
        if (!request.getIfAbsent()) {
          throw invalid("if_absent", "is false; leave it out instead");
        }
        yield new Expect.Absent();
      }
      case EXPECT_NOT_SET -> Expect.ANYTHING;
    };
  }

  public static Delete delete(DeleteRequest request) {
    KeyRange target =
        switch (request.getTargetCase()) {
          case KEY -> KeyRange.single(RequestFields.keyToDelete(request.getKey(), "key"));
          case PREFIX -> Targets.prefixToDelete(request.getPrefix(), "prefix");
          case RANGE -> Targets.rangeToDelete(request.getRange(), "range");
          case TARGET_NOT_SET -> throw invalid("target", "is not set: key, prefix or range");
        };
    return new Delete(target, ifRevision(request), RequestFields.guards(request.getGuardsList()));
  }

  private static OptionalLong ifRevision(DeleteRequest request) {
    if (!request.hasIfRevision()) {
      return OptionalLong.empty();
    }
    if (!request.hasKey()) {
      throw invalid("if_revision", "is only allowed with key");
    }
    return OptionalLong.of(RequestFields.atLeastOne(request.getIfRevision(), "if_revision"));
  }

  public static Compact compact(CompactRequest request) {
    return new Compact(RequestFields.atLeastOne(request.getRevision(), "revision"));
  }

  /**
   * Checks that a branch writes no key twice. Ranges of two deletes must not overlap, even if no
   * fact is in both.
   */
  static final class OverlapCheck {
    private final List<Reach> reaches = new ArrayList<>();

    /** Adds the range that one operation writes. The range must have an end. */
    void add(KeyRange range, String field) {
      reaches.add(new Reach(range.from(), range.to().orElseThrow(), field, reaches.size()));
    }

    /** If two operations write the same key, refuses the later one. */
    void check() {
      List<Reach> byFrom = new ArrayList<>(reaches);
      byFrom.sort(Comparator.comparing(Reach::from));
      @Nullable Reach furthest = null;
      for (Reach reach : byFrom) {
        if (furthest != null && reach.from().compareTo(furthest.to()) < 0) {
          boolean later = reach.order() > furthest.order();
          Reach first = later ? furthest : reach;
          Reach second = later ? reach : furthest;
          throw invalid(
              second.field(),
              "writes what " + first.field() + " wrote; a branch may write each key only once");
        }
        furthest = furthest == null || reach.to().compareTo(furthest.to()) > 0 ? reach : furthest;
      }
    }

    private record Reach(Bytes from, Bytes to, String field, int order) {}
  }
}
