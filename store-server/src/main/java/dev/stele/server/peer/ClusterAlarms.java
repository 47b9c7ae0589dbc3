// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.common.SingleFlight;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.PeerClient;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * The alarms in etcd's sense: why the cluster refuses writes. Probes take a member out of service
 * for any of them, so they come from the leader, which admits the writes. Thread-safe.
 */
public final class ClusterAlarms {
  private final RequestLayer requests;
  private final ServerContext context;
  private final PeerClient peers;
  private final SingleFlight<Optional<Raised>> quick =
      new SingleFlight<>(() -> ask(Duration.ofMillis(500)));
  private final SingleFlight<Optional<Raised>> patient =
      new SingleFlight<>(() -> ask(Duration.ofSeconds(4)));
  private volatile Raised last = new Raised(List.of(), List.of());

  /** The ids of the nodes that cause each alarm. */
  public record Raised(List<String> noSpace, List<String> corrupt) {}

  ClusterAlarms(RequestLayer requests, PeerClient peers) {
    this.requests = requests;
    this.context = requests.context();
    this.peers = peers;
  }

  /** Empty if no leader responds. */
  public CompletableFuture<Optional<Raised>> current() {
    return patient.get();
  }

  /** For probes, which cannot wait: if no leader responds soon, the last response counts. */
  public CompletableFuture<Raised> lastKnown() {
    return quick.get().thenApply(raised -> raised.orElse(last));
  }

  private CompletableFuture<Optional<Raised>> ask(Duration timeout) {
    Leadership.Standing standing = context.leadership().standing();
    Predicate<Alarm> own = context.alarms()::isRaised;
    if (standing.role() == Leadership.Role.LEADER) {
      requests.quota().updateAlarm();
      return CompletableFuture.completedFuture(
          Optional.of(remember(context.selfId(), own, requests.disks().blockingVoters())));
    }
    if (isCorrupt(own)) {
      // This node refuses calls, whatever the leader admits.
      return CompletableFuture.completedFuture(
          Optional.of(new Raised(List.of(), List.of(context.selfId()))));
    }
    Optional<NodeAddress> leader = context.otherLeader();
    if (leader.isEmpty() || standing.isLeaderless()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    NodeRequest request =
        NodeRequest.newBuilder().setGroupId(context.peerQueries().groupId()).build();
    return peers
        .<NodeResponse>ask(leader.get(), timeout, (stub, observer) -> stub.node(request, observer))
        .thenApply(
            answer ->
                answer
                    .response()
                    .filter(node -> node.getStatus().getRole() == NodeStatus.Role.LEADER)
                    .map(this::remember));
  }

  private Raised remember(NodeResponse leader) {
    return remember(
        leader.getStatus().getId(),
        alarm -> Succession.has(leader, alarm),
        leader.getBlockingVotersList());
  }

  private Raised remember(String leader, Predicate<Alarm> has, List<String> blockingVoters) {
    boolean isFull = has.test(Alarm.DISK_LOW) || has.test(Alarm.ETCD_QUOTA);
    Raised raised =
        new Raised(
            isFull ? List.of(leader) : List.copyOf(blockingVoters),
            isCorrupt(has) ? List.of(leader) : List.of());
    last = raised;
    return raised;
  }

  private static boolean isCorrupt(Predicate<Alarm> has) {
    return has.test(Alarm.CORRUPT) || has.test(Alarm.DISPUTED);
  }
}
