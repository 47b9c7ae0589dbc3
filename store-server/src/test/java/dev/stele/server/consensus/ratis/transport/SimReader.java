// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.readindex.LeadershipConfirmer;
import dev.stele.server.consensus.readindex.RaftView;
import dev.stele.server.consensus.readindex.TermQueries.TermAnswer;
import dev.stele.server.port.PeerQueries.ConfirmedIndex;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.util.Collection;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;

/** Reads at a simulated node, through the real {@link LeadershipConfirmer}. */
final class SimReader implements RaftView {
  private static final MeterRegistry METERS = new CompositeMeterRegistry();
  private static final String GROUP = "group";
  private static final long TIMEOUT_NANOS = 1_000_000_000;

  /** The index of the last read that was confirmed. */
  long confirmedIndex = -1;

  private final SimNode node;
  private final DeadlineSweeper sweeper;
  private final LeadershipConfirmer confirmer;

  SimReader(SimNode node) {
    this.node = node;
    sweeper = new DeadlineSweeper(node.time::nanos, (what, cause) -> node.time.fail(cause));
    confirmer =
        new LeadershipConfirmer(
            node.toString(),
            GROUP,
            this,
            (member, term, deadline) -> askTerm(member),
            node.time::nanos,
            sweeper,
            METERS);
  }

  void read() {
    long committed = node.cluster.invariants.commitIndex();
    if (leaderReady() && committedIndex() < committed) {
      node.time.reached.add(Situation.READ_AT_STALE_LEADER);
    }
    sweeper.sweep();
    CompletableFuture<Void> unused =
        confirmer
            .confirm(node.time.nanos() + TIMEOUT_NANOS)
            .thenAccept(
                answer -> {
                  if (answer instanceof ConfirmedIndex confirmed) {
                    confirmedIndex = confirmed.index();
                    node.time.reached.add(Situation.READ_CONFIRMED);
                    node.cluster.invariants.read(node, confirmedIndex, committed);
                  }
                });
  }

  private CompletableFuture<TermAnswer> askTerm(String member) {
    CompletableFuture<TermAnswer> answer = new CompletableFuture<>();
    RaftPeerId peer = RaftPeerId.valueOf(member);
    node.transport
        .connection(peer)
        .ask(
            FrameKind.TERM,
            node.addressTo(peer),
            TermIndexProto.parser(),
            reply -> answer.complete(new TermAnswer(GROUP, member, reply.getTerm())));
    return answer;
  }

  @Override
  public long term() {
    return node.term;
  }

  @Override
  public boolean leaderReady() {
    return node.isLeaderReady();
  }

  @Override
  public long committedIndex() {
    return node.log.getLastCommittedIndex();
  }

  @Override
  public Voters voters() {
    return new Voters(
        ids(node.getRaftConf().getCurrentPeers()), ids(node.getRaftConf().getPreviousPeers()));
  }

  private static Set<String> ids(Collection<RaftPeer> peers) {
    return peers.stream().map(peer -> peer.getId().toString()).collect(Collectors.toSet());
  }

  @Override
  public Optional<String> leader() {
    return Optional.ofNullable(node.leader).map(RaftPeerId::toString);
  }
}
