// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.transport.TransportSettings.HistoryCheck;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.RaftIds;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * Applies {@link Evidence} to the Raft requests of this node's own history, and collects what they
 * prove. {@link HistoryGuard} refuses those of other histories. Any thread.
 */
record CopyGuard(
    HistoryGuard history,
    OwnEvidence evidence,
    Supplier<Division> division,
    Supplier<LogPosition> applied,
    Lifecycle lifecycle)
    implements HistoryCheck {

  @Override
  public void admit(RaftRpcRequestProto addresses, MessageLite request) throws IOException {
    history.admit(addresses, request);
    if (!evidence.get().isReached()) {
      evidence.update(Evidence::called);
    }
    if (request instanceof RequestVoteRequestProto vote) {
      TermIndexProto last = vote.getCandidateLastEntry();
      // Ratis sends no entry for an empty log.
      LogPosition candidate =
          vote.hasCandidateLastEntry()
              ? new LogPosition(last.getTerm(), last.getIndex())
              : LogPosition.NONE;
      Evidence known = evidence.get();
      Evidence.Own own = evidence.own();
      Optional<String> objection =
          known
              .objectionToVote(own, candidate)
              .or(() -> known.preferredVoter(own, candidate).map(id -> id + " has a better log"));
      if (objection.isPresent()) {
        throw new IOException(objection.get());
      }
    }
  }

  @Override
  public void check(AppendEntriesRequestProto request) throws IOException {
    // First, because a conflict with a rival's log says nothing against this node's.
    requireOnlyLeader(request);
    history.check(request);
    // Ratis tells a leader of an earlier term to step down.
    if (request.getLeaderTerm() < division.get().getInfo().getCurrentTerm()) {
      return;
    }
    if (evidence.get().isDeposed(request.getLeaderTerm())) {
      throw new IOException("a peer has committed entries of a later term");
    }
    List<CommitInfoProto> commits = request.getCommitInfosList();
    if (!commits.isEmpty()) {
      RaftRpcRequestProto addresses = request.getServerRequest();
      long committed = commitOf(addresses.getRequestorId(), commits);
      // This node could never catch up with more than the leader has.
      long remembered = Math.min(committed, commitOf(addresses.getReplyId(), commits));
      // A new leader knows the commit index only with the first entry of its term.
      LogPosition own = applied.get();
      boolean isCaughtUp = own.term() == request.getLeaderTerm() && own.index() >= committed;
      evidence.update(known -> known.followed(isCaughtUp, remembered));
    }
  }

  private void requireOnlyLeader(AppendEntriesRequestProto request) throws IOException {
    // In this order: Ratis changes the term before the leader. Once an entry of a term is applied,
    // the leader is that term's or a later one's.
    LogPosition own = applied.get();
    DivisionInfo info = division.get().getInfo();
    RaftPeerId leader = info.getLeaderId();
    ByteString sender = request.getServerRequest().getRequestorId();
    if (own.term() != request.getLeaderTerm()
        || leader == null
        || leader.toByteString().equals(sender)
        || info.getCurrentTerm() != own.term()) {
      return;
    }
    if (leader.equals(division.get().getId())) {
      Evidence.rival(
              sender.toStringUtf8(),
              Math.max(request.getLeaderCommit(), commitOf(sender, request.getCommitInfosList())),
              commitOf(sender, division.get().getCommitInfos()),
              own.index())
          .map(Event.DamageFound::new)
          .ifPresent(lifecycle::report);
    }
    throw history.refuse(
        request.getServerRequest(), "leads term " + own.term() + ", as " + leader + " does");
  }

  private static long commitOf(ByteString raftId, Iterable<CommitInfoProto> commits) {
    for (CommitInfoProto member : commits) {
      if (member.getServer().getId().equals(raftId)) {
        return member.getCommitIndex();
      }
    }
    return -1;
  }

  @Override
  public boolean mayAppend(RaftPeerId follower) {
    // A node that is being added is not a member yet, and has no log.
    return division.get().getRaftConf().getPeer(follower, RaftPeerRole.LISTENER) == null
        || evidence.get().mayAppend(evidence.own(), RaftIds.node(follower.toString()));
  }

  @Override
  public boolean isReverted() {
    return evidence.isReverted();
  }

  @Override
  public void requireRaft() throws IOException {
    history.requireRaft();
  }

  @Override
  public void misaddressed(String peer) {
    history.misaddressed(peer);
  }

  @Override
  public RaftRpcRequestProto stamp(RaftRpcRequestProto addresses) {
    return history.stamp(addresses);
  }

  @Override
  public void refusedOtherGroup(String peer) {
    history.refusedOtherGroup(peer);
  }
}
