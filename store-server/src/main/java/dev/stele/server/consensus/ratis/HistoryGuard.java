// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.transport.TransportSettings;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.lifecycle.State;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet.Field;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a node from mixing two histories that have the same Raft group: after other nodes were
 * wiped or put back to an old disk, or after one file was restored twice. Any thread.
 *
 * <p>Each restore has its own epoch, but two restores of one file share a Raft group. Until the
 * epoch is chosen, terms tell them apart. A restored node's first Raft term is the snapshot's age
 * in tenths of a second. The later restore therefore has the higher terms, and a member of the
 * earlier one finds that its log conflicts. A restored node that has had no leader votes for no log
 * from before its own restore.
 */
final class HistoryGuard implements TransportSettings.HistoryCheck {
  /** A refused peer calls again within this time, unless it was stopped. */
  static final Duration FOREIGN_FOR = Duration.ofSeconds(60);

  /** A leader that is running calls a member within this time of that member's start. */
  static final Duration CALLED_WITHIN = Duration.ofSeconds(10);

  /** Carries the cluster id in Ratis's addresses. Ratis and earlier releases ignore the field. */
  private static final int CLUSTER_FIELD = 1000;

  private static final int EPOCH_FIELD = 1001;

  private final Supplier<Optional<ClusterIdentity>> identity;
  private final Supplier<LogPosition> applied;
  private final OwnRaft raft;
  private final long restoredTerm;
  private final Ticker ticker;
  private final Lifecycle lifecycle;
  private final InstantSource clock;
  private volatile long checkedLeaderTerm = -1;
  private volatile @Nullable Damage divergence;
  private volatile Known known;
  private volatile @Nullable Refusal refusal;

  /**
   * @param cluster empty if it is not known yet
   * @param epoch 0 or 1 elements, as in a request
   */
  private record Known(ByteString cluster, List<Long> epoch, UnknownFieldSet stamp) {
    Known(ByteString cluster, List<Long> epoch) {
      this(cluster, epoch, fields(cluster, epoch));
    }

    private static UnknownFieldSet fields(ByteString cluster, List<Long> epoch) {
      UnknownFieldSet.Builder fields =
          UnknownFieldSet.newBuilder()
              .addField(CLUSTER_FIELD, Field.newBuilder().addLengthDelimited(cluster).build());
      epoch.forEach(it -> fields.addField(EPOCH_FIELD, Field.newBuilder().addVarint(it).build()));
      return fields.build();
    }
  }

  private record Refusal(String why, long nanos) {}

  /**
   * @param isAlone whether the configuration has no other node
   */
  record OwnRaft(
      LongSupplier term, LongSupplier lastIndex, BooleanSupplier leads, BooleanSupplier isAlone) {}

  /**
   * @param noted the cluster id that is known before the store has an identity
   * @param restoredTerm see {@link RestoredLog#firstTerm}
   */
  HistoryGuard(
      Supplier<Optional<ClusterIdentity>> identity,
      Optional<String> noted,
      Supplier<LogPosition> applied,
      OwnRaft raft,
      long restoredTerm,
      Lifecycle lifecycle,
      InstantSource clock,
      Ticker ticker) {
    this.lifecycle = lifecycle;
    this.clock = clock;
    this.identity = identity;
    this.known = new Known(ByteString.copyFromUtf8(noted.orElse("")), List.of());
    this.applied = applied;
    this.raft = raft;
    this.restoredTerm = restoredTerm;
    this.ticker = ticker;
  }

  private Known known() {
    if (known.epoch().isEmpty()) {
      identity
          .get()
          .ifPresent(own ->
              known = new Known(ByteString.copyFromUtf8(own.clusterId()), List.of(own.epoch())));
    }
    return known;
  }

  /** Empty until the node has applied the cluster's first entry. It survives a crash. */
  String clusterId() {
    return known().cluster().toStringUtf8();
  }

  boolean knowsEpoch() {
    return !known().epoch().isEmpty();
  }

  boolean hasOtherEpoch(long epoch) {
    return known().epoch().stream().anyMatch(own -> own != epoch);
  }

  @Override
  public RaftRpcRequestProto stamp(RaftRpcRequestProto addresses) {
    Known own = known();
    return own.cluster().isEmpty()
        ? addresses
        : addresses.toBuilder().setUnknownFields(own.stamp()).build();
  }

  /** Either node may be the one with the real data, so neither calls itself corrupt. */
  private void requireSameCluster(RaftRpcRequestProto addresses) throws IOException {
    UnknownFieldSet fields = addresses.getUnknownFields();
    List<ByteString> cluster = fields.getField(CLUSTER_FIELD).getLengthDelimitedList();
    List<Long> epoch = epoch(addresses);
    Known own = known();
    if (!cluster.isEmpty() && !own.cluster().isEmpty() && !own.cluster().equals(cluster.get(0))) {
      throw refuse(
          addresses,
          "has the data of cluster "
              + cluster.get(0).toStringUtf8()
              + ", but this node has that of cluster "
              + own.cluster().toStringUtf8());
    }
    if (!epoch.isEmpty() && !own.epoch().isEmpty() && !own.epoch().get(0).equals(epoch.get(0))) {
      throw refuse(
          addresses,
          "is of another restore: it has epoch "
              + epoch.get(0)
              + ", but this node has epoch "
              + own.epoch().get(0));
    }
  }

  @Override
  public void refusedOtherGroup(String peer) {
    report(peer, "is of another restore, was not restored, or has another cluster name");
  }

  IOException refuse(RaftRpcRequestProto addresses, String what) {
    return new IOException(report(addresses.getRequestorId().toStringUtf8(), what));
  }

  private String report(String peer, String what) {
    String why =
        "peer "
            + peer
            + " "
            + what
            + ". Keep both directories, and see docs/operations/disaster-recovery.md";
    refusal = new Refusal(why, ticker.nanos());
    return why;
  }

  /** Why a peer was refused lately. */
  Optional<String> foreignPeer() {
    return Optional.ofNullable(refusal)
        .filter(last -> ticker.nanos() - last.nanos() < FOREIGN_FOR.toNanos())
        .map(Refusal::why);
  }

  @Override
  public void requireRaft() throws IOException {
    State state = lifecycle.state();
    if (!state.usesRaft()) {
      throw new IOException("this node avoids Raft: " + state.obstacle().orElse(""));
    }
  }

  /**
   * Raft calls far more often than the leader's repair does, and also reaches an etcd member that
   * has taken a new id. In a larger cluster, such a caller may just have an old configuration.
   */
  @Override
  public void misaddressed(String peer) {
    if (raft.isAlone().getAsBoolean()) {
      lifecycle.report(
          new Event.Called(
              peer, Optional.empty(), Optional.of(lifecycle.stranger(peer, false, false))));
    }
  }

  @Override
  public void admit(RaftRpcRequestProto addresses, MessageLite request) throws IOException {
    if (restoredTerm > 0
        && divergence == null
        && request instanceof AppendEntriesRequestProto append
        && isClaimed(append)) {
      divergence = Damage.claimed(addresses.getRequestorId().toStringUtf8());
      lifecycle.report(new Event.DamageFound(divergence));
    }
    requireSameCluster(addresses);
    requireNoDivergence();
    if (request instanceof RequestVoteRequestProto vote) {
      requireLogSinceRestore(vote);
    }
    // A snapshot would undo a restore just as entries would. A heartbeat settles that first.
    if (request instanceof InstallSnapshotRequestProto notice
        && isUnchecked(notice.getLeaderTerm(), applied.get())) {
      throw new IOException("this restored node has not accepted the leader yet");
    }
  }

  @Override
  public void check(AppendEntriesRequestProto request) throws IOException {
    // In this order: only a leader of this term or a later one must have what is applied.
    LogPosition own = applied.get();
    if (restoredTerm > 0) {
      requireSameRestore(request, own);
    }
    if (divergence == null
        && own.index() >= 0
        && request.getLeaderTerm() >= raft.term().getAsLong()) {
      if (request.hasPreviousLog()) {
        compare(
            request, own, request.getPreviousLog().getTerm(), request.getPreviousLog().getIndex());
      }
      for (int i = 0; i < request.getEntriesCount(); i++) {
        compare(request, own, request.getEntries(i).getTerm(), request.getEntries(i).getIndex());
      }
    }
    requireNoDivergence();
  }

  /** After a conflict, refuses everything: the log may be the only copy of acknowledged writes. */
  private void requireNoDivergence() throws IOException {
    Damage found = divergence;
    if (found != null) {
      lifecycle.report(new Event.DamageFound(found));
      throw new IOException(found.cause());
    }
  }

  /**
   * Whether this node was restored as a cluster by itself, and a quorum that lists it from the same
   * file. Nodes of an earlier restore that come back later do not count.
   */
  private boolean isClaimed(AppendEntriesRequestProto request) {
    if (!raft.leads().getAsBoolean() || !raft.isAlone().getAsBoolean()) {
      return false;
    }
    List<Long> theirs = epoch(request.getServerRequest());
    List<Long> ours = known().epoch();
    if (theirs.isEmpty() || ours.isEmpty()) {
      return false;
    }
    long own = ours.get(0);
    if (theirs.get(0) == own) {
      // Both began in one second. Different terms show as a conflict of the logs.
      return request.getLeaderTerm() == raft.term().getAsLong();
    }
    return theirs.get(0) > own
        || Math.abs(clock.instant().getEpochSecond() - own) <= CALLED_WITHIN.toSeconds();
  }

  private static List<Long> epoch(RaftRpcRequestProto addresses) {
    return addresses.getUnknownFields().getField(EPOCH_FIELD).getVarintList();
  }

  /**
   * Tells a late node of a restore from a member that was restored again. The leader knows that the
   * latter has committed entries, and following that leader would undo the restore.
   */
  private void requireSameRestore(AppendEntriesRequestProto request, LogPosition own)
      throws IOException {
    RaftRpcRequestProto addresses = request.getServerRequest();
    if (own.term() != RestoredLog.STATE_TERM) {
      // A later restore's leader would take the response for this node's commit index in its log.
      if (request.getEntriesCount() == 0
          && request.getPreviousLog().getTerm() == RestoredLog.STATE_TERM
          && addresses.getUnknownFields().hasField(CLUSTER_FIELD)
          && epoch(addresses).isEmpty()
          && !known().epoch().isEmpty()) {
        throw new IOException("this node has an epoch, but the leader has not begun one");
      }
      return;
    }
    if (!isUnchecked(request.getLeaderTerm(), own)) {
      return;
    }
    if (request.getCommitInfosCount() == 0) {
      throw new IOException("this restored node waits for the leader's commit indexes");
    }
    for (CommitInfoProto member : request.getCommitInfosList()) {
      if (member.getServer().getId().equals(addresses.getReplyId())
          && member.getCommitIndex() > own.index()) {
        throw refuse(
            addresses,
            "leads an earlier restore of the same file, in which this node has already run. To restore again, stop and restore the other nodes too. To return to the running cluster, start this node with an empty directory");
      }
    }
    checkedLeaderTerm = request.getLeaderTerm();
  }

  /** Whether this node has only its restored state, and has yet to accept that leader. */
  private boolean isUnchecked(long leaderTerm, LogPosition own) {
    return restoredTerm > 0
        && own.term() == RestoredLog.STATE_TERM
        && leaderTerm != checkedLeaderTerm
        && raft.lastIndex().getAsLong() <= own.index();
  }

  /**
   * Terms never decrease along a log, so no log has both positions if they are in opposite order.
   */
  private void compare(AppendEntriesRequestProto request, LogPosition own, long term, long index) {
    if ((index <= own.index() && term > own.term())
        || (index >= own.index() && term < own.term())) {
      String leader = request.getServerRequest().getRequestorId().toStringUtf8();
      divergence =
          Damage.ahead(
              own.index() + " in term " + own.term(),
              "leader " + leader + " has entry " + index + " in term " + term);
    }
  }

  /** A restored node that has had no leader yet elects no log from before its restore. */
  private void requireLogSinceRestore(RequestVoteRequestProto request) throws IOException {
    long lastTerm = request.getCandidateLastEntry().getTerm();
    if (applied.get().term() == RestoredLog.STATE_TERM
        && lastTerm > RestoredLog.STATE_TERM
        && lastTerm < restoredTerm) {
      throw refuse(
          request.getServerRequest(),
          "may be of an earlier restore: its log is from before this node was restored. Start a quorum of nodes that were restored together");
    }
  }
}
