// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.LogPurger.CopyHolds;
import dev.stele.server.consensus.ratis.transport.TransportSettings.SnapshotInstalls;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;

/**
 * Responds to a leader whose log no longer has the entries that this node needs.
 *
 * <p>This replaces Ratis's handling. Ratis would reject all appends until the snapshot is
 * installed, even from a new leader that has all entries, and would use a configuration that this
 * node's log has not reached. Here the node remains a normal follower during the download.
 */
public final class SnapshotInstallHandler implements SnapshotInstalls {
  private final Supplier<RaftServer.Division> division;
  private final CopyHolds holds;
  private final ToLongFunction<InstallRequest> copyNeeded;

  /**
   * @param division available by the time the first request arrives
   * @param copyNeeded called for each notification; returns the progress of the download, and must
   *     not block
   */
  SnapshotInstallHandler(
      Supplier<RaftServer.Division> division,
      CopyHolds holds,
      ToLongFunction<InstallRequest> copyNeeded) {
    this.division = division;
    this.holds = holds;
    this.copyNeeded = copyNeeded;
  }

  @Override
  public InstallSnapshotReplyProto installRequested(InstallSnapshotRequestProto request) {
    long term = division.get().getInfo().getCurrentTerm();
    if (request.getLeaderTerm() < term) {
      return reply(request, term, InstallSnapshotResult.NOT_LEADER, 0);
    }
    long first = request.getNotification().getFirstAvailableTermIndex().getIndex();
    // What is committed is on this disk, in the log or in the store.
    long committed = division.get().getRaftLog().getLastCommittedIndex();
    if (committed + 1 > first || (committed + 1 == first && durable() == committed)) {
      return reply(request, term, InstallSnapshotResult.ALREADY_INSTALLED, committed);
    }
    // Ratis has no use for the index in this response, so it carries the progress.
    long progress = 0;
    if (committed + 1 < first) {
      progress =
          copyNeeded.applyAsLong(
              new InstallRequest(
                  first - 1,
                  RaftIds.node(request.getServerRequest().getRequestorId().toStringUtf8()),
                  nodes(request)));
    }
    return reply(request, term, InstallSnapshotResult.IN_PROGRESS, progress);
  }

  /**
   * Index up to which the store is on the disk. Ratis accepts an append without a previous entry
   * only right after it. If the log ends there too, the next flush is enough.
   */
  private long durable() {
    SnapshotInfo snapshot = division.get().getStateMachine().getLatestSnapshot();
    return snapshot == null ? RaftLog.INVALID_LOG_INDEX : snapshot.getIndex();
  }

  /** A node that has just joined knows the others only from here. */
  private static List<NodeAddress> nodes(InstallSnapshotRequestProto request) {
    return request
        .getLastRaftConfigurationLogEntryProto()
        .getConfigurationEntry()
        .getPeersList()
        .stream()
        .filter(peer -> !peer.getClientAddress().isEmpty())
        .map(peer ->
            new NodeAddress(
                RaftIds.node(peer.getId().toStringUtf8()),
                peer.getClientAddress(),
                peer.getAddress()))
        .toList();
  }

  private static InstallSnapshotReplyProto reply(
      InstallSnapshotRequestProto request, long term, InstallSnapshotResult result, long index) {
    RaftRpcRequestProto asked = request.getServerRequest();
    return InstallSnapshotReplyProto.newBuilder()
        .setServerReply(
            RaftRpcReplyProto.newBuilder()
                .setRequestorId(asked.getRequestorId())
                .setReplyId(asked.getReplyId())
                .setRaftGroupId(asked.getRaftGroupId())
                .setCallId(asked.getCallId())
                .setSuccess(result != InstallSnapshotResult.NOT_LEADER))
        .setTerm(term)
        .setResult(result)
        .setSnapshotIndex(index)
        .build();
  }

  @Override
  public void copying(String follower, long first, long progress) {
    holds.copying(follower, first, progress);
  }
}
