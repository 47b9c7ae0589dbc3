// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.ratis.SimParts;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.readindex.AppliedIndex;
import dev.stele.server.consensus.readindex.BatchedReadIndex;
import dev.stele.server.consensus.readindex.LeadershipConfirmer;
import dev.stele.server.consensus.readindex.RaftView;
import dev.stele.server.consensus.readindex.TermQueries.TermAnswer;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.PeerQueries.IndexAnswer;
import dev.stele.server.port.ReadIndex.Admitted;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftPeerId;

/** Reads at a simulated node, through the real {@link BatchedReadIndex} and quorum check. */
final class SimReader {
  private static final MeterRegistry METERS = new CompositeMeterRegistry();
  private static final String GROUP = "group";
  private static final long TIMEOUT_NANOS = 1_000_000_000;
  private static final int TICK_MILLIS = 30;

  /** The applied index that the last successful read saw. */
  long lastReadIndex = -1;

  private final SimNode node;
  private final DeadlineSweeper sweeper;
  private final LeadershipConfirmer confirmer;
  private final AppliedIndex applied;
  private final BatchedReadIndex reads;
  private boolean ticking;

  SimReader(SimNode node) {
    this.node = node;
    sweeper = new DeadlineSweeper(node.time::nanos, (what, cause) -> node.time.fail(cause));
    RaftView status = SimParts.status(node);
    confirmer =
        new LeadershipConfirmer(
            node.toString(),
            GROUP,
            status,
            (member, term, deadline) -> askTerm(member),
            node.time::nanos,
            sweeper,
            METERS);
    applied = new AppliedIndex(Runnable::run, sweeper);
    applied.onWait(node.transport.handler::wantCommits);
    reads =
        new BatchedReadIndex(
            node.toString(),
            status,
            confirmer,
            this::askLeader,
            applied,
            node.time::nanos,
            sweeper);
  }

  void read() {
    long committed = node.cluster.invariants.commitIndex();
    if (node.isLeaderReady() && node.log.getLastCommittedIndex() < committed) {
      node.time.reached.add(Situation.READ_AT_STALE_LEADER);
    }
    CompletableFuture<Void> unused =
        reads
            .linearizable(node.time.nanos() + TIMEOUT_NANOS)
            .thenAccept(
                answer -> {
                  if (answer instanceof Admitted) {
                    lastReadIndex = applied.position().index();
                    node.time.reached.add(
                        node.isLeader() ? Situation.READ_AT_LEADER : Situation.READ_AT_FOLLOWER);
                    node.cluster.invariants.read(node, lastReadIndex, committed);
                  }
                });
    tickLater();
  }

  private void tickLater() {
    if (!ticking) {
      ticking = true;
      node.after(TICK_MILLIS, this::tick);
    }
  }

  /** Applies late and one entry at a time, so that a read sees the oldest state that it accepts. */
  private void tick() {
    ticking = false;
    while (applied.position().index() < node.log.getLastCommittedIndex()) {
      int index = (int) applied.position().index() + 1;
      applied.advanced(new LogPosition(node.log.entries.get(index).getTerm(), index), index);
    }
    if (sweeper.sweep()) {
      tickLater();
    }
  }

  private CompletableFuture<IndexAnswer> askLeader(String id, long deadlineNanos) {
    CompletableFuture<IndexAnswer> answer = new CompletableFuture<>();
    SimNode leader = node.cluster.node(RaftPeerId.valueOf(id));
    Consumer<IndexAnswer> respond =
        index ->
            node.cluster.transmit(
                leader,
                node,
                () -> {
                  if (node.reader == this) {
                    answer.complete(index);
                  }
                });
    node.cluster.transmit(
        node,
        leader,
        () -> {
          CompletableFuture<Void> unused =
              leader.reader.confirmer.confirm(deadlineNanos).thenAccept(respond);
          leader.reader.tickLater();
        });
    return answer;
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
}
