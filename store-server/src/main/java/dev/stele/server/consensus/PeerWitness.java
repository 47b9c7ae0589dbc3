// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.RaftView;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.Witness;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Answers a peer's {@link Inquiry}, and remembers a copy that has asked. Any thread. */
final class PeerWitness implements Witness {
  static final Duration CALL_BACK_TIMEOUT = Duration.ofSeconds(2);

  /** A copy asks again within this time, unless it was stopped. */
  private static final Duration COPY_FOR = Duration.ofSeconds(10);

  private static final int MAX_PLACE_CHARS = 200;

  private final MembershipParts parts;
  private final RatisNode raft;
  private final long process = new SecureRandom().nextLong() | 1;
  private volatile @Nullable Copy copy;

  private record Copy(String description, long seenNanos) {}

  PeerWitness(MembershipParts parts) {
    this.parts = parts;
    this.raft = parts.raft();
  }

  long process() {
    return process;
  }

  @Override
  public Participant own() {
    return new Participant(process, raft.positions().last());
  }

  @Override
  public void refusedOtherGroup(String peer) {
    raft.refusedOtherGroup(peer);
  }

  @Override
  public int voters() {
    RaftView.Voters voters = raft.view().voters();
    return voters.previous().isEmpty() ? voters.current().size() : 0;
  }

  @Override
  public LogPosition committed() {
    return raft.positions().committed();
  }

  @Override
  public LogPosition committedBy(String raftId) {
    return raft.cluster().raftIds().contains(raftId)
        ? raft.positions().committedAt(raft.peerCommits().getOrDefault(RaftIds.node(raftId), -1L))
        : LogPosition.NONE;
  }

  @Override
  public CompletableFuture<Optional<Participant>> callBack(
      String raftId, long asker, String suspectAt) {
    String node = RaftIds.node(raftId);
    long deadlineNanos = parts.ticker().nanos() + CALL_BACK_TIMEOUT.toNanos();
    return parts
        .channels()
        .inquire(node, BelongingRequest.newBuilder(), deadlineNanos)
        .handle((answer, failure) -> {
          Optional<Participant> found =
              Optional.ofNullable(answer)
                  .filter(it -> MoveRecorder.instance(it).raftId().equals(raftId))
                  .filter(it -> it.getProcess() == asker || MoveRecorder.takesPart(raft, it))
                  .map(it -> new Participant(it.getProcess(), last(it)));
          if (!suspectAt.isEmpty() && found.filter(it -> it.id() == asker).isEmpty()) {
            copy = new Copy(describe(node, suspectAt, found), parts.ticker().nanos());
          }
          return found;
        });
  }

  static LogPosition last(BelongingResponse answer) {
    return new LogPosition(answer.getLastTerm(), answer.getLastIndex());
  }

  private String describe(String node, String place, Optional<Participant> found) {
    String printable = place.replaceAll("[^ -~]", "?");
    return "%s runs as %s, but %s responds at that node's address %s%s"
        .formatted(
            printable.substring(0, Math.min(printable.length(), MAX_PLACE_CHARS)),
            node,
            found.isPresent() ? "another process" : "nothing",
            raft.cluster().address(node).map(NodeAddress::api).orElse(""),
            found.isPresent() ? "" : ". It is a clone, or that address is blocked");
  }

  /** Describes a copy that has asked lately. */
  Optional<String> copy() {
    return Optional.ofNullable(copy)
        .filter(last -> parts.ticker().nanos() - last.seenNanos() < COPY_FOR.toNanos())
        .map(Copy::description);
  }
}
