// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import java.io.IOException;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets this node lead only a term for which it has seen a quorum of votes. Any thread.
 *
 * <p>Ratis's election thread checks the role and the term without the server's lock, and acts on
 * that check later. A thread that stalls in between can do harm in two ways:
 *
 * <ul>
 *   <li>It makes the node the leader in whichever term the node is a candidate by then. {@link
 *       #admit} prevents that.
 *   <li>It increments the term of a node that has since become the leader. {@link #leads} is false
 *       for the new term, and {@link #recover} makes the node a follower.
 * </ul>
 */
public final class WinnerRule {
  private static final Logger LOG = LoggerFactory.getLogger(WinnerRule.class);

  /** The latest election in which this node has asked for votes. */
  private @Nullable Tally tally;

  /** The latest term in which this node has voted for another node. */
  private volatile long concededTerm;

  private volatile long ledTerm = -1;

  private record Tally(long term, RaftConfiguration configuration, Set<RaftPeerId> granted) {}

  WinnerRule() {}

  /** Call this before a vote request is sent. The first request of a term fixes its voters. */
  synchronized void asking(RequestVoteRequestProto request, RaftConfiguration configuration) {
    if (!request.getPreVote() && (tally == null || tally.term() < request.getCandidateTerm())) {
      tally = new Tally(request.getCandidateTerm(), configuration, new HashSet<>());
    }
  }

  /** Call this before Ratis gets the reply. */
  synchronized void answered(RequestVoteRequestProto request, RequestVoteReplyProto reply) {
    if (isVote(request, reply) && tally != null && tally.term() == request.getCandidateTerm()) {
      tally.granted().add(RaftPeerId.valueOf(request.getServerRequest().getReplyId()));
    }
  }

  /**
   * Answers another candidate by the {@link VoteRule}, and remembers a vote. A stalled election
   * thread can replace that vote in Ratis with a vote for this node.
   */
  RequestVoteReplyProto vote(Division division, RequestVoteRequestProto request)
      throws IOException {
    synchronized (division) {
      RequestVoteReplyProto reply = VoteRule.vote(division, request);
      if (isVote(request, reply)) {
        concededTerm = request.getCandidateTerm();
      }
      return reply;
    }
  }

  private static boolean isVote(RequestVoteRequestProto request, RequestVoteReplyProto reply) {
    return !request.getPreVote() && reply.getServerReply().getSuccess();
  }

  /** Whether {@code term} is that of this node's latest leadership. Takes no lock. */
  public boolean leads(long term) {
    return term == ledTerm;
  }

  /** The term of this node's latest leadership, which may have ended. */
  long ledTerm() {
    return ledTerm;
  }

  /**
   * Decides on a leadership that Ratis is about to begin. The caller holds the division's lock.
   * Ratis has read the term, but has neither installed its leader state nor appended an entry.
   *
   * @return false if the node is a follower again. The caller must then keep Ratis from continuing
   */
  public boolean admit(Division division) throws IOException {
    long term = division.getInfo().getCurrentTerm();
    if (hasWon(division, term)) {
      ledTerm = term;
      return true;
    }
    LOG.atWarn()
        .addKeyValue("node", division.getId())
        .addKeyValue("term", term)
        .log(
            "refused to lead term {}: a stalled thread reported the result of an earlier election."
                + " This node continues as a follower",
            term);
    restartAsFollower(division);
    return false;
  }

  private boolean hasWon(Division division, long term) throws IOException {
    RaftPeerId self = division.getId();
    if (term <= concededTerm
        || RatisInternals.get().votedFor(division).filter(self::equals).isEmpty()
        || hasEntryOf(division, term)) {
      return false;
    }
    Set<RaftPeerId> votes = new HashSet<>(Set.of(self));
    // A sole voter sends no request.
    RaftConfiguration configuration = division.getRaftConf();
    synchronized (this) {
      if (tally != null && tally.term() == term) {
        votes.addAll(tally.granted());
        configuration = tally.configuration();
      }
    }
    return isQuorum(votes, configuration);
  }

  /** An entry shows that the term has had its leader, which may have been this node. */
  private static boolean hasEntryOf(Division division, long term) {
    TermIndex last = division.getRaftLog().getLastEntryTermIndex();
    return last != null && last.getTerm() >= term;
  }

  /**
   * A joint configuration needs a majority of both halves. As in Ratis, the vote of a sole voter
   * also suffices while a second voter is added, because every quorum of either half includes it.
   */
  static boolean isQuorum(Set<RaftPeerId> votes, RaftConfiguration configuration) {
    Collection<RaftPeer> current = configuration.getCurrentPeers();
    Collection<RaftPeer> previous = configuration.getPreviousPeers();
    if (previous.size() == 1 && current.size() == 2 && current.containsAll(previous)) {
      return isMajority(votes, previous);
    }
    return isMajority(votes, current) && (previous.isEmpty() || isMajority(votes, previous));
  }

  private static boolean isMajority(Set<RaftPeerId> votes, Collection<RaftPeer> voters) {
    return 2 * voters.stream().map(RaftPeer::getId).filter(votes::contains).count() > voters.size();
  }

  /**
   * Makes the node a follower if a stalled election thread has left it unable to lead or to follow.
   * Call this periodically.
   *
   * @return whether the node needed that
   */
  public boolean recover(Division division) throws IOException {
    if (!isStranded(division)) {
      return false;
    }
    // Every change of role looks stranded until Ratis releases this lock.
    synchronized (division) {
      if (!isStranded(division)) {
        return false;
      }
      long term = division.getInfo().getCurrentTerm();
      LOG.atWarn()
          .addKeyValue("node", division.getId())
          .addKeyValue("term", term)
          .log(
              "refused to lead term {}: a stalled thread of an earlier election changed this"
                  + " leader's state. This node continues as a follower",
              term);
      try {
        RatisInternals.get().enterTerm(division, term);
      } catch (IOException e) {
        LOG.debug("Ratis failed to stop a leader that had not appended its first entry", e);
      }
      if (hasNoElectionTimer(division)) {
        restartAsFollower(division);
      }
      return true;
    }
  }

  private boolean isStranded(Division division) throws IOException {
    DivisionInfo info = division.getInfo();
    if (info.getLifeCycleState() != LifeCycle.State.RUNNING) {
      return false;
    }
    if (!info.isLeader()) {
      return info.isFollower() && hasNoElectionTimer(division);
    }
    long term = info.getCurrentTerm();
    return !leads(term)
        || !division.getId().equals(info.getLeaderId())
        || !(info.isLeaderReady() || hasEntryOf(division, term));
  }

  /** Ratis starts none if it fails to stop a leader whose term changed before its first entry. */
  private static boolean hasNoElectionTimer(Division division) throws IOException {
    return RatisInternals.get().followerOperations(division).isEmpty();
  }

  /** For a node without leader state or election timer, which Ratis expects only of a candidate. */
  private static void restartAsFollower(Division division) throws IOException {
    RatisInternals.get().setRole(division, RaftPeerRole.CANDIDATE);
    RatisInternals.get().enterTerm(division, division.getInfo().getCurrentTerm());
  }
}
