// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.port.StoreFault;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Models the thread of Ratis's {@code LeaderElection}. It holds no lock between its steps, and
 * checks only what Ratis checks. The real {@link VoteRule} answers, and the real {@link WinnerRule}
 * admits the winner.
 */
final class SimElection {
  private final SimNode node;

  /** The replies that arrive during a stall. */
  private final Deque<Runnable> queued = new ArrayDeque<>();

  private boolean stalled;

  private static final class Round {
    final boolean preVote;
    final long term;
    final RaftConfiguration voters;
    final Set<RaftPeerId> granted = new HashSet<>();
    boolean passed;

    Round(SimNode node, boolean preVote, long term) {
      this.preVote = preVote;
      this.term = term;
      this.voters = node.getRaftConf();
    }
  }

  private SimElection(SimNode node) {
    this.node = node;
  }

  /** A candidate has no election timer: its own thread begins the next round. */
  static void start(SimNode node, boolean preVote) {
    if (!node.up
        || node.isLeader()
        || !RaftRoles.isVoter(node.getRaftConf(), node.getId())
        || (node.election != null && node.election.stalled)) {
      return;
    }
    SimElection thread = new SimElection(node);
    node.election = thread;
    node.cluster.stalls.changedRole(node);
    if (preVote) {
      thread.step(Situation.STALL_BEFORE_PRE_VOTE, thread::preVote);
    } else {
      // For a transfer, Ratis does all this under its lock.
      long term = thread.incrementTerm();
      node.votedFor = node.getId();
      thread.saveAndSend(term);
    }
  }

  private void step(Situation stall, Runnable next) {
    stalled = node.cluster.stalls.hold(node, stall, () -> resume(next));
    if (!stalled) {
      next.run();
    }
  }

  private void resume(Runnable next) {
    stalled = false;
    next.run();
    runQueued();
  }

  private void runQueued() {
    while (!stalled && !queued.isEmpty()) {
      queued.remove().run();
    }
  }

  private void preVote() {
    node.leader = null;
    Round round = new Round(node, true, node.term);
    step(Situation.STALL_BEFORE_SEND, () -> send(round));
  }

  private void campaign() {
    long term = incrementTerm();
    step(
        Situation.STALL_BEFORE_OWN_VOTE,
        () -> {
          node.votedFor = node.getId();
          step(Situation.STALL_BEFORE_SAVE, () -> saveAndSend(term));
        });
  }

  private long incrementTerm() {
    node.leader = null;
    node.term++;
    node.time.trace(node + " campaigns in term " + node.term);
    return node.term;
  }

  private void saveAndSend(long term) {
    node.saveVote();
    Round round = new Round(node, false, term);
    step(Situation.STALL_BEFORE_SEND, () -> send(round));
  }

  /** As {@link RaftTransport#requestVote} does. */
  private void send(Round round) {
    if (!node.isCandidate()) {
      return;
    }
    try {
      node.transport.settings.votes().syncBeforeSend(round.term);
    } catch (StoreFault reportedToTheFaultPolicy) {
      return;
    }
    for (SimNode peer : node.cluster.nodes) {
      if (peer != node && round.voters.getPeer(peer.getId()) != null) {
        ask(round, peer);
      }
    }
  }

  private void ask(Round round, SimNode peer) {
    List<LogEntryProto> log = node.log.entries;
    TermIndex last = log.isEmpty() ? TermIndex.INITIAL_VALUE : TermIndex.valueOf(log.getLast());
    RequestVoteRequestProto request =
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(node.addressTo(peer.getId()))
            .setPreVote(round.preVote)
            .setCandidateTerm(round.term)
            .setCandidateLastEntry(last.toProto())
            .build();
    node.transport.winner().asking(request, node.getRaftConf());
    node.transport
        .connection(peer.getId())
        .ask(
            FrameKind.VOTE,
            request,
            RequestVoteReplyProto.parser(),
            reply -> {
              if (!round.preVote && reply.getServerReply().getSuccess()) {
                node.cluster.invariants.voteReceived(peer, node, round.term);
              }
              node.transport.winner().answered(request, reply);
              queued.add(() -> received(round, peer.getId(), reply));
              runQueued();
            });
  }

  private void received(Round round, RaftPeerId peer, RequestVoteReplyProto reply) {
    if (shouldRun(round)) {
      step(Situation.STALL_BEFORE_COUNT, () -> count(round, peer, reply));
    }
  }

  private boolean shouldRun(Round round) {
    return node.election == this && node.term == round.term && !round.passed;
  }

  private void count(Round round, RaftPeerId peer, RequestVoteReplyProto reply) {
    if (!shouldRun(round)) {
      return;
    }
    if (reply.getTerm() > round.term) {
      node.followAndSave(reply.getTerm());
    } else if (reply.getServerReply().getSuccess()
        && round.granted.add(peer)
        && node.isQuorum(round.voters, round.granted::contains)) {
      round.passed = true;
      if (round.preVote) {
        step(Situation.STALL_BEFORE_TERM_INCREMENT, this::campaign);
      } else {
        step(Situation.STALL_BEFORE_LEADING, () -> changeToLeader(round));
      }
    }
  }

  /** Ratis checks the role, but neither the term nor whose election is running. */
  private void changeToLeader(Round won) {
    if (!node.isCandidate()) {
      return;
    }
    boolean onTime = node.election == this && node.term == won.term;
    try {
      if (node.transport.winner().admit(node)) {
        SimLoader.create(SimLeader.class, node).start();
      } else if (onTime) {
        node.time.fail(new AssertionError("liveness: " + node + " is refused the term it won"));
      } else {
        node.time.trace(node + " refuses to lead term " + node.term);
        node.time.reached.add(Situation.LATE_WINNER_REFUSED);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
