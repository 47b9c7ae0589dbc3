// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.ElectionTimeouts;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import java.io.IOException;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers vote requests in place of Ratis, which votes only if its own configuration has both nodes
 * as voters. That configuration is stale at a node that missed a membership change, and only a
 * leader can update it, so the node could block every election.
 *
 * <p>Raft's safety does not depend on the voter's configuration (Ongaro, "Consensus: Bridging
 * Theory and Practice", 4.1). It needs three things, which all hold here:
 *
 * <ol>
 *   <li>A node grants one vote per term, and the vote is durable before it is sent.
 *   <li>It votes only for a log that is at least as up to date as its own.
 *   <li>The candidate counts only the voters of the latest configuration in its own log. Successive
 *       configurations differ by one voter, and a leader starts a change only after the previous
 *       one and an entry of its own term are committed. So a winner's majority overlaps every
 *       majority that elected a leader in that term or committed an entry.
 * </ol>
 *
 * <p>A removed node cannot disturb the cluster, because a node that has a leader refuses pre-votes.
 *
 * <p>A candidate that is two or more changes behind cannot win: the change after its own was
 * committed, by a majority that overlaps the candidate's and has an entry that it lacks.
 */
final class VoteRule {
  private static final Logger LOG = LoggerFactory.getLogger(VoteRule.class);

  private final RatisInternals ratis = RatisInternals.get();
  private final Division division;
  private final RequestVoteRequestProto request;
  private final RaftPeerId candidate;
  private final TermIndex candidateLast;

  private VoteRule(Division division, RequestVoteRequestProto request) {
    this.division = division;
    this.request = request;
    this.candidate = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
    this.candidateLast = TermIndex.valueOf(request.getCandidateLastEntry());
  }

  /** Blocks on the disk. */
  static RequestVoteReplyProto vote(Division division, RequestVoteRequestProto request)
      throws IOException {
    // Ratis changes the term, the vote and the role under this lock.
    synchronized (division) {
      if (division.getInfo().getLifeCycleState() != LifeCycle.State.RUNNING) {
        throw new IOException("this node is starting or stopping");
      }
      return new VoteRule(division, request).decide();
    }
  }

  private RequestVoteReplyProto decide() throws IOException {
    TermIndex last = lastEntry(division);
    Optional<String> refusal = objection(last);
    if (refusal.isEmpty()) {
      boolean binding = !request.getPreVote();
      if (binding) {
        ElectionTimeouts.of(division).ifPresent(own -> own.round(request.getCandidateTerm()));
      }
      boolean newTerm = binding && ratis.enterTerm(division, request.getCandidateTerm());
      // Ratis appends outside its lock. From here on, no append of an earlier term is acknowledged.
      last = lastEntry(division);
      boolean upToDate = last.compareTo(candidateLast) <= 0;
      if (newTerm || (binding && upToDate)) {
        ratis.saveVote(division, upToDate ? candidate : null);
      }
      if (upToDate) {
        ratis.resetElectionTimer(division);
      } else {
        refusal = Optional.of("its log ends at " + candidateLast + ", before " + last);
      }
    }
    LOG.debug(
        "{} for {} in term {}: {}",
        request.getPreVote() ? "pre-vote" : "vote",
        candidate,
        request.getCandidateTerm(),
        refusal.orElse("granted"));
    return reply(refusal.isEmpty(), last);
  }

  /** The last entry of the log or else of the snapshot. Its index is -1 if there is neither. */
  static TermIndex lastEntry(Division division) {
    TermIndex last = division.getRaftLog().getLastEntryTermIndex();
    if (last != null) {
      return last;
    }
    SnapshotInfo snapshot = division.getStateMachine().getLatestSnapshot();
    return snapshot == null ? TermIndex.INITIAL_VALUE : snapshot.getTermIndex();
  }

  /** Why the request is refused without any effect on this node's term. */
  private Optional<String> objection(TermIndex last) throws IOException {
    // A node that lost its data and was started as a new node has forgotten what it acknowledged.
    if (last.getIndex() < 0 && division.getRaftConf().getPeer(candidate) == null) {
      return Optional.of("this node has no log, and does not know the candidate");
    }
    if (!request.getPreVote()) {
      long term = division.getInfo().getCurrentTerm();
      if (request.getCandidateTerm() > term) {
        return Optional.empty();
      }
      if (request.getCandidateTerm() < term) {
        return Optional.of("this node is in term " + term);
      }
      Optional<RaftPeerId> other = ratis.votedFor(division).filter(id -> !id.equals(candidate));
      if (other.isPresent()) {
        return Optional.of("this node has voted for " + other.get());
      }
    }
    return hasOtherLeader() ? Optional.of("this node has a leader") : Optional.empty();
  }

  private boolean hasOtherLeader() throws IOException {
    RaftPeerId leader = division.getInfo().getLeaderId();
    return leader != null && !leader.equals(candidate) && ratis.isLeaderAlive(division);
  }

  /** Only a leader's committed configuration is certain to be newer than the candidate's. */
  private boolean isRemoved() {
    RaftConfiguration nodes = division.getRaftConf();
    return division.getInfo().isLeader()
        && nodes.getPreviousPeers().isEmpty()
        && nodes.getLogEntryIndex() <= division.getRaftLog().getLastCommittedIndex()
        && nodes.getLogEntryIndex() > candidateLast.getIndex()
        && nodes.getPeer(candidate, RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER) == null;
  }

  private RequestVoteReplyProto reply(boolean granted, TermIndex last) {
    RaftRpcRequestProto asked = request.getServerRequest();
    DivisionInfo info = division.getInfo();
    return RequestVoteReplyProto.newBuilder()
        .setServerReply(
            RaftRpcReplyProto.newBuilder()
                .setRequestorId(asked.getRequestorId())
                .setReplyId(asked.getReplyId())
                .setRaftGroupId(asked.getRaftGroupId())
                .setCallId(asked.getCallId())
                .setSuccess(granted))
        .setTerm(info.getCurrentTerm())
        .setShouldShutdown(!granted && isRemoved())
        .setLastEntry(last.toProto())
        .build();
  }

  /** Answers the vote requests that reach a transport. */
  interface Voter {
    RequestVoteReplyProto vote(RequestVoteRequestProto request) throws IOException;
  }
}
