// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.RejoinQuery;
import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.lifecycle.NonMember;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * At a node without data that no leader has reached: tells the peers where it runs, because the
 * cluster may have other addresses for it. {@link Replacements} is the leader's side.
 */
public final class PlaceClaim {
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

  private final ConsensusSettings settings;
  private final Lifecycle lifecycle;
  private final ConfirmationChannels channels;
  private final Ticker ticker;
  private CompletableFuture<Void> round = CompletableFuture.completedFuture(null);

  /** From a peer's configuration, because this node's settings may lack the leader. */
  private volatile List<NodeAddress> heard = List.of();

  PlaceClaim(
      ConsensusSettings settings,
      Lifecycle lifecycle,
      ConfirmationChannels channels,
      Ticker ticker) {
    this.settings = settings;
    this.lifecycle = lifecycle;
    this.channels = channels;
    this.ticker = ticker;
  }

  /** Never blocks. For one thread. */
  public void send() {
    if (!round.isDone()) {
      return;
    }
    // The leader may be another process with this node's id.
    List<CompletableFuture<Optional<BelongingResponse>>> calls =
        Stream.concat(settings.nodes().stream(), heard.stream())
            .filter(node -> !node.equals(settings.self()) && !node.api().isEmpty())
            .distinct()
            .map(this::call)
            .toList();
    round =
        CompletableFuture.allOf(calls.toArray(CompletableFuture[]::new))
            .thenRun(() -> answered(calls.stream().flatMap(it -> it.join().stream()).toList()));
  }

  private CompletableFuture<Optional<BelongingResponse>> call(NodeAddress peer) {
    BelongingRequest.Builder request =
        BelongingRequest.newBuilder()
            .setRejoin(RejoinQuery.newBuilder().setCluster(settings.clusterName()));
    request.getMovedToBuilder().setApi(settings.self().api()).setRaft(settings.self().raft());
    return channels
        .configuration(peer, request, ticker.nanos() + ASK_TIMEOUT.toNanos())
        .handle((answer, failure) -> Optional.ofNullable(answer));
  }

  private void answered(List<BelongingResponse> answers) {
    Optional<BelongingResponse> newest = newest(answers);
    newest.ifPresent(it -> heard = addresses(it).toList());
    Optional<BelongingResponse> leader =
        answers.stream().filter(BelongingResponse::hasObjection).findAny();
    if (leader.isPresent()) {
      List<String> members = leader.get().getNodesList();
      boolean isAbsent = !members.isEmpty() && !members.contains(settings.selfId());
      report(leader.get(), isAbsent ? NonMember.OBSTACLE : leader.get().getObjection());
    } else if (answers.stream().flatMap(PlaceClaim::addresses).noneMatch(settings.self()::equals)) {
      newest.filter(BelongingResponse::getHasLeader).ifPresent(this::reportUnanswered);
    }
  }

  private void reportUnanswered(BelongingResponse peer) {
    addresses(peer)
        .filter(node -> node.id().equals(settings.selfId()))
        .findAny()
        .ifPresent(old ->
            report(
                peer,
                ("the cluster has another address for it, %s, and the leader has not answered"
                        + " its request to change that. Check that this node can reach the"
                        + " leader")
                    .formatted(old.api())));
  }

  private void report(BelongingResponse from, String obstacle) {
    if (lifecycle.state().awaitsRepair()) {
      lifecycle.report(new Event.Called(from.getMember(), Optional.of(obstacle), Optional.empty()));
    }
  }

  /** The answer with the newest committed configuration. */
  static Optional<BelongingResponse> newest(List<BelongingResponse> answers) {
    return answers.stream()
        .filter(it -> it.getNodesCount() > 0)
        .max(Comparator.comparingLong(BelongingResponse::getConfigurationIndex));
  }

  static Stream<NodeAddress> addresses(BelongingResponse answer) {
    return answer.getAddressesList().stream().map(MoveRecorder::decode);
  }
}
