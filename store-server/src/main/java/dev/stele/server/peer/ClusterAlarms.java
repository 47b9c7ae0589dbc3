// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.v1.NodeStatus;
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
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The alarms in etcd's sense: why the cluster refuses writes. Probes take a member out of service
 * for any of them, so they come from the leader, which admits the writes. Thread-safe.
 */
public final class ClusterAlarms {
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(4);
  private static final long PROBE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private final RequestLayer requests;
  private final ServerContext context;
  private final PeerClient peers;
  private final ScheduledExecutorService timer;
  private @Nullable Query query;
  private volatile Raised last = new Raised(List.of(), List.of());

  /** The ids of the nodes that cause each alarm. */
  public record Raised(List<String> noSpace, List<String> corrupt) {}

  private record Query(NodeAddress leader, CompletableFuture<Optional<Raised>> response) {}

  ClusterAlarms(RequestLayer requests, PeerClient peers, ScheduledExecutorService timer) {
    this.requests = requests;
    this.context = requests.context();
    this.peers = peers;
    this.timer = timer;
  }

  /** Waits for an election, as etcd does. Empty if no leader responds before the deadline. */
  public CompletableFuture<Optional<Raised>> await(long deadlineNanos) {
    return within(PROBE_NANOS)
        .thenCompose(raised ->
            raised.isPresent()
                ? CompletableFuture.completedFuture(raised)
                : context
                    .readIndex()
                    .linearizable(deadlineNanos)
                    .thenCompose(any -> within(deadlineNanos - context.ticker().nanos())));
  }

  /** For probes, which cannot wait: if no leader responds soon, the last response counts. */
  public CompletableFuture<Raised> lastKnown() {
    return lastKnown(PROBE_NANOS);
  }

  /** The same for a probe that may have less time. */
  public CompletableFuture<Raised> lastKnown(long maxNanos) {
    return within(Math.min(maxNanos, PROBE_NANOS)).thenApply(raised -> raised.orElse(last));
  }

  /** The query continues, so that a slow leader's response serves the next probe. */
  private CompletableFuture<Optional<Raised>> within(long nanos) {
    CompletableFuture<Optional<Raised>> raised = current().copy();
    if (raised.isDone()) {
      return raised;
    }
    Future<?> timeout =
        timer.schedule(() -> raised.complete(Optional.empty()), nanos, TimeUnit.NANOSECONDS);
    return raised.whenComplete((result, thrown) -> timeout.cancel(false));
  }

  /** Empty if no leader is known, or if it does not respond. */
  public CompletableFuture<Optional<Raised>> current() {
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
    return shared(leader.get());
  }

  /** Concurrent callers share a query, unless it went to an earlier leader. */
  private synchronized CompletableFuture<Optional<Raised>> shared(NodeAddress leader) {
    if (query == null || query.response().isDone() || !query.leader().equals(leader)) {
      query = new Query(leader, ask(leader));
    }
    return query.response();
  }

  private CompletableFuture<Optional<Raised>> ask(NodeAddress leader) {
    NodeRequest request =
        NodeRequest.newBuilder().setGroupId(context.peerQueries().groupId()).build();
    return peers
        .<NodeResponse>ask(leader, ASK_TIMEOUT, (stub, observer) -> stub.node(request, observer))
        .thenApply(answer ->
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
