// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the first election after a start without waiting for an election timeout, if every voter
 * responds and none has a leader. Any thread.
 *
 * <p>A node sends a round of pre-votes as soon as it may campaign, and another after each voter's
 * first pre-vote, which shows that the voter is ready too. To avoid a split vote, only one node
 * acts on its round: the node with the latest log, or with the lowest id among several such nodes.
 * In every other situation the election timeouts apply. Raft's own rules keep the election safe.
 */
final class FirstElection {
  private static final Logger LOG = LoggerFactory.getLogger(FirstElection.class);

  private final TransportSettings settings;
  private final RaftTransport transport;
  private final RaftServer server;
  private final RaftGroupId groupId;
  private final TransportThreads threads;

  /** The authenticated peers that have sent a pre-vote. */
  private final Set<RaftPeerId> readyPeers = new HashSet<>();

  private boolean isEnabled;
  private boolean hasAsked;
  private boolean isOver;
  private boolean isRoundDue;
  private boolean isRunning;

  FirstElection(
      TransportSettings settings,
      RaftTransport transport,
      RaftServer server,
      RaftGroupId groupId,
      TransportThreads threads) {
    this.settings = settings;
    this.transport = transport;
    this.server = server;
    this.groupId = groupId;
    this.threads = threads;
  }

  /** Call this whenever this node may have gained the right to campaign. Never blocks. */
  synchronized void mayBeReady() {
    isEnabled = true;
    if (!hasAsked) {
      requestRound();
    }
  }

  /** The same voter, which also reports each pre-vote to this object. */
  VoteRule.Voter observing(VoteRule.Voter voter) {
    return request -> {
      RequestVoteReplyProto reply = voter.vote(request);
      if (request.getPreVote()) {
        preVoteFrom(RaftPeerId.valueOf(request.getServerRequest().getRequestorId()));
      }
      return reply;
    };
  }

  private synchronized void preVoteFrom(RaftPeerId peer) {
    if (isEnabled && !isOver && readyPeers.add(peer)) {
      requestRound();
    }
  }

  private void requestRound() {
    isRoundDue = true;
    if (isOver || isRunning) {
      return;
    }
    try {
      threads.block(this::runRounds);
      isRunning = true;
    } catch (RejectedExecutionException closedOrBusy) {
      isOver = true;
    }
  }

  private synchronized boolean beginRound() {
    isRunning = isRoundDue && !isOver;
    isRoundDue = false;
    return isRunning;
  }

  private synchronized void asked() {
    hasAsked = true;
  }

  private synchronized void end() {
    isOver = true;
  }

  private void runRounds() {
    try {
      while (beginRound()) {
        round(server.getDivision(groupId));
      }
    } catch (IOException | RuntimeException e) {
      end();
      LOG.atDebug()
          .addKeyValue("node", settings.selfId())
          .setCause(e)
          .log("the first election waits for its timeout");
    } catch (InterruptedException closing) {
      Thread.currentThread().interrupt();
    }
  }

  private void round(Division division) throws IOException, InterruptedException {
    DivisionInfo info = division.getInfo();
    RaftConfiguration configuration = division.getRaftConf();
    List<RaftPeerId> voters =
        configuration.getCurrentPeers().stream().map(RaftPeer::getId).toList();
    if (info.getLeaderId() != null
        || voters.size() < 2
        || !voters.contains(server.getId())
        || !configuration.getPreviousPeers().isEmpty()) {
      end();
      return;
    }
    if (!settings.votes().mayStand()) {
      return;
    }
    asked();
    long term = info.getCurrentTerm();
    TermIndex last = VoteRule.lastEntry(division);
    List<RequestVoteRequestProto> preVotes =
        voters.stream()
            .filter(voter -> !voter.equals(server.getId()))
            .map(voter -> preVote(voter, term, last))
            .toList();
    List<RequestVoteReplyProto> replies =
        transport.soundOut(preVotes, settings.electionTimeoutMin().toNanos());
    if (replies.size() == preVotes.size()
        && replies.stream().allMatch(reply -> yields(reply, term, last))) {
      end();
      campaign(info, last);
    }
  }

  private RequestVoteRequestProto preVote(RaftPeerId voter, long term, TermIndex last) {
    RequestVoteRequestProto.Builder request =
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(addressedTo(voter))
            .setCandidateTerm(term)
            .setPreVote(true);
    // Like Ratis, this sends no entry for an empty log.
    return (last.getIndex() < 0 ? request : request.setCandidateLastEntry(last.toProto())).build();
  }

  /** Whether the voter would vote for this node, and leaves the campaign to this node. */
  private boolean yields(RequestVoteReplyProto reply, long term, TermIndex last) {
    String voter = reply.getServerReply().getReplyId().toStringUtf8();
    return reply.getServerReply().getSuccess()
        && reply.getTerm() <= term
        && (TermIndex.valueOf(reply.getLastEntry()).compareTo(last) < 0
            || voter.compareTo(server.getId().toString()) > 0);
  }

  /**
   * Ratis takes this request for a transfer by the leader of the last entry's term, and refuses it
   * in any later term. So a thread that has stalled since its round cannot disturb a newer leader.
   */
  private void campaign(DivisionInfo info, TermIndex last) throws IOException {
    TermIndexProto entry =
        last.getIndex() < 0 ? TermIndexProto.getDefaultInstance() : last.toProto();
    if (info.isFollower() && info.getCurrentTerm() == entry.getTerm()) {
      var _ =
          server.startLeaderElection(
              StartLeaderElectionRequestProto.newBuilder()
                  .setServerRequest(addressedTo(server.getId()))
                  .setLeaderLastEntry(entry)
                  .build());
    }
  }

  private RaftRpcRequestProto addressedTo(RaftPeerId node) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(server.getId().toByteString())
        .setReplyId(node.toByteString())
        .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(groupId.toByteString()))
        .build();
  }
}
