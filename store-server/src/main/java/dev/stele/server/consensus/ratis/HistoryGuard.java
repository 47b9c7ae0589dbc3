// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.transport.TransportSettings;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a node from mixing two histories that have the same Raft group: after other nodes were
 * wiped or put back to an old disk, or after one file was restored twice. Any thread.
 */
final class HistoryGuard implements TransportSettings.HistoryCheck {
  private static final Logger LOG = LoggerFactory.getLogger(HistoryGuard.class);

  /** Carries the cluster id in Ratis's addresses. Ratis and earlier releases ignore the field. */
  private static final int CLUSTER_FIELD = 1000;

  private final Supplier<Optional<String>> clusterId;
  private final Supplier<LogPosition> applied;
  private final LongSupplier term;
  private final long restoredTerm;
  private volatile Consumer<String> alarm = why -> {};
  private volatile @Nullable String divergence;
  private volatile ByteString cluster = ByteString.EMPTY;
  private volatile ByteString reported = ByteString.EMPTY;

  /**
   * @param term this node's current term
   * @param restoredTerm see {@link RestoredLog#firstTerm}
   */
  HistoryGuard(
      Supplier<Optional<String>> clusterId,
      Supplier<LogPosition> applied,
      LongSupplier term,
      long restoredTerm) {
    this.clusterId = clusterId;
    this.applied = applied;
    this.term = term;
    this.restoredTerm = restoredTerm;
  }

  /** Empty until this node has applied the formation of its cluster. */
  private ByteString cluster() {
    if (cluster.isEmpty()) {
      clusterId.get().ifPresent(own -> cluster = ByteString.copyFromUtf8(own));
    }
    return cluster;
  }

  @Override
  public RaftRpcRequestProto stamp(RaftRpcRequestProto addresses) {
    ByteString own = cluster();
    if (own.isEmpty()) {
      return addresses;
    }
    UnknownFieldSet.Field id = UnknownFieldSet.Field.newBuilder().addLengthDelimited(own).build();
    return addresses.toBuilder()
        .setUnknownFields(UnknownFieldSet.newBuilder().addField(CLUSTER_FIELD, id).build())
        .build();
  }

  /** Either node may be the one with the real data, so neither raises an alarm against itself. */
  private void requireSameCluster(RaftRpcRequestProto addresses) throws IOException {
    List<ByteString> theirs =
        addresses.getUnknownFields().getField(CLUSTER_FIELD).getLengthDelimitedList();
    ByteString own = cluster();
    if (theirs.isEmpty() || own.isEmpty() || own.equals(theirs.get(0))) {
      return;
    }
    String why =
        "peer %s has the data of cluster %s, but this node has that of cluster %s. Keep both directories, and see docs/operations/disaster-recovery.md"
            .formatted(
                addresses.getRequestorId().toStringUtf8(),
                theirs.get(0).toStringUtf8(),
                own.toStringUtf8());
    if (!reported.equals(theirs.get(0))) {
      reported = theirs.get(0);
      LOG.atError().log(why);
    }
    throw new IOException(why);
  }

  void reportTo(Alarms alarms) {
    alarm =
        why -> {
          if (!alarms.isRaised(Alarm.CORRUPT)) {
            alarms.raise(Alarm.CORRUPT, why);
          }
        };
  }

  /**
   * After a conflict, refuses every append: the log may be the only copy of acknowledged writes.
   */
  @Override
  public void check(AppendEntriesRequestProto request) throws IOException {
    requireSameCluster(request.getServerRequest());
    // In this order: only a leader of this term or a later one must have what is applied.
    LogPosition own = applied.get();
    if (divergence == null && own.index() >= 0 && request.getLeaderTerm() >= term.getAsLong()) {
      if (request.hasPreviousLog()) {
        compare(
            request, own, request.getPreviousLog().getTerm(), request.getPreviousLog().getIndex());
      }
      for (int i = 0; i < request.getEntriesCount(); i++) {
        compare(request, own, request.getEntries(i).getTerm(), request.getEntries(i).getIndex());
      }
    }
    String why = divergence;
    if (why != null) {
      alarm.accept(why);
      throw new IOException(why);
    }
  }

  /**
   * Terms never decrease along a log, so no log has both positions if they are in opposite order.
   */
  private void compare(AppendEntriesRequestProto request, LogPosition own, long term, long index) {
    if ((index <= own.index() && term > own.term())
        || (index >= own.index() && term < own.term())) {
      divergence =
          String.format(
              Locale.ROOT,
              "this node has committed entry %d in term %d, but leader %s has entry %d in term %d: another node lost"
                  + " data, or the cluster was restored without this one. Keep this node's directory, which may have"
                  + " acknowledged writes that the cluster lacks (docs/operations/disaster-recovery.md)",
              own.index(),
              own.term(),
              request.getServerRequest().getRequestorId().toStringUtf8(),
              index,
              term);
    }
  }

  /** A restored node that has had no leader yet elects no log from before its restore. */
  @Override
  public void check(RequestVoteRequestProto request) throws IOException {
    requireSameCluster(request.getServerRequest());
    long lastTerm = request.getCandidateLastEntry().getTerm();
    if (applied.get().term() == RestoredLog.STATE_TERM
        && lastTerm > RestoredLog.STATE_TERM
        && lastTerm < restoredTerm) {
      throw new IOException(
          "this node was restored after the last election in the candidate's log, which may be of an earlier restore:"
              + " start a quorum of nodes that were restored together (docs/operations/disaster-recovery.md)");
    }
  }
}
