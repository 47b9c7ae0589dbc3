// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.protocol.TermIndex;

/** Models one round of Ratis's {@code LeaderElection}. The real {@link VoteRule} answers. */
final class SimElection {
  private final SimNode node;
  private final boolean preVote;
  private final long term;
  private final Set<RaftPeerId> granted = new HashSet<>();

  private SimElection(SimNode node, boolean preVote) {
    this.node = node;
    this.preVote = preVote;
    this.term = node.term;
  }

  static void start(SimNode node, boolean preVote) {
    if (!node.up || node.isLeader() || !RaftRoles.isVoter(node.getRaftConf(), node.getId())) {
      return;
    }
    node.leader = null;
    if (!preVote) {
      node.term++;
      node.votedFor = node.getId();
      node.saveVote();
      node.time.trace(node + " campaigns in term " + node.term);
    }
    node.transport.settings.votes().syncBeforeSend(node.term);
    node.election = new SimElection(node, preVote);
    for (SimNode peer : node.cluster.nodes) {
      if (peer != node && node.getRaftConf().getPeer(peer.getId()) != null) {
        node.election.ask(peer.getId());
      }
    }
  }

  private void ask(RaftPeerId peer) {
    List<LogEntryProto> log = node.log.entries;
    TermIndex last =
        log.isEmpty() ? TermIndex.INITIAL_VALUE : TermIndex.valueOf(log.get(log.size() - 1));
    RequestVoteRequestProto request =
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(node.addressTo(peer))
            .setPreVote(preVote)
            .setCandidateTerm(node.term)
            .setCandidateLastEntry(last.toProto())
            .build();
    node.transport
        .connection(peer)
        .ask(FrameKind.VOTE, request, RequestVoteReplyProto.parser(), reply -> count(peer, reply));
  }

  private void count(RaftPeerId peer, RequestVoteReplyProto reply) {
    if (!preVote && reply.getServerReply().getSuccess()) {
      node.cluster.invariants.voteReceived(node.cluster.node(peer), node, term);
    }
    if (node.election != this) {
      return;
    }
    if (reply.getTerm() > node.term) {
      node.followAndSave(reply.getTerm());
    } else if (reply.getServerReply().getSuccess()
        && granted.add(peer)
        && node.isQuorum(granted::contains)) {
      if (preVote) {
        start(node, false);
      } else {
        SimLoader.create(SimLeader.class, node).start();
      }
    }
  }
}
