// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.RevisionRequest;
import dev.stele.proto.v1.RevisionResponse;
import dev.stele.server.api.grpc.parse.ReadParser;
import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.RevisionTimes;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Failure;
import dev.stele.server.request.HistoryLimit;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.RefusedException;
import java.time.Instant;
import java.util.OptionalLong;

/**
 * Finds the revision that was current at a time, or the time of a revision.
 *
 * @param timeMillis empty if {@code consistency} selects the revision
 */
record RevisionQuery(ReadConsistency consistency, OptionalLong timeMillis) {
  private static final String TIME = "time_millis";

  static RevisionQuery of(RevisionRequest request) {
    return new RevisionQuery(
        request.hasRevision()
            ? ReadParser.at(request.getRevision(), "revision")
            : new ReadConsistency.Linearizable(),
        request.hasTimeMillis()
            ? OptionalLong.of(ReadParser.time(request.getTimeMillis(), TIME))
            : OptionalLong.empty());
  }

  RevisionResponse.Builder answer(StateStore.Snapshot snapshot) {
    StoreMeta meta = snapshot.meta();
    RevisionTimes times = new RevisionTimes(meta, snapshot);
    long revision = consistency instanceof ReadConsistency.At at ? at.revision() : meta.revision();
    if (timeMillis.isPresent()) {
      requireTimes(meta);
      revision = times.revisionAt(timeMillis.getAsLong()).orElseThrow(() -> tooOld(meta, times));
    }
    return RevisionResponse.newBuilder()
        .setRevision(revision)
        .setTimeMillis(revision == 0 ? times.startTime() : times.timeOf(revision));
  }

  private static void requireTimes(StoreMeta meta) {
    if (meta.featureLevel() < FeatureLevels.CHANGE_TIMES) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "",
          "changes have times from feature level "
              + FeatureLevels.CHANGE_TIMES
              + " on, but the cluster is at level "
              + meta.featureLevel()
              + ": use a revision. `stele cluster status` shows what holds the level back");
    }
  }

  private RefusedException tooOld(StoreMeta meta, RevisionTimes times) {
    long first = times.firstAfter(0);
    String cause =
        first > meta.floor() + 1
            ? "revisions "
                + Math.max(1, meta.floor())
                + " to "
                + (first - 1)
                + " are retained, but were written without times"
            : "history starts at revision " + meta.floor() + "; " + HistoryLimit.explain(meta);
    String message =
        "the revision at "
            + Instant.ofEpochMilli(timeMillis.getAsLong())
            + " is unknown: the oldest available time is "
            + Instant.ofEpochMilli(times.oldestTime())
            + "; "
            + cause;
    return new RefusedException(
        Failure.of(Reason.COMPACTED, "", message)
            .because(Cause.TIME_UNAVAILABLE)
            .with(Failure.FLOOR, Long.toString(meta.floor())));
  }
}
