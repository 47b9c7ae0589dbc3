// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.StateHashRequest;
import dev.stele.proto.peer.v1.StateHashResponse;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.PeerStateHashes;
import dev.stele.server.port.PeerStateHashes.NodeStateHash;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Readiness;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.PeerClient.PeerAnswer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.regex.Pattern;

/** Reads the status and the state's hash of every node, this one and the others. */
public final class NodeStatusReader implements PeerStateHashes {
  private static final Pattern ALL_INTERFACES = Pattern.compile("\\[?[0.:]+]?");

  private final ServerContext context;
  private final PeerClient peers;
  private final Readiness readiness;
  private final RequestLayer requests;
  private final ApiSettings settings;
  private final ClusterAlarms alarms;

  public NodeStatusReader(
      RequestLayer requests,
      PeerClient peers,
      Readiness readiness,
      ApiSettings settings,
      ScheduledExecutorService timer) {
    this.requests = requests;
    this.context = requests.context();
    this.peers = peers;
    this.readiness = readiness;
    this.settings = settings;
    alarms = new ClusterAlarms(requests, peers, timer);
  }

  public ClusterAlarms alarms() {
    return alarms;
  }

  /** The status of {@code node}; never completes exceptionally. */
  public CompletableFuture<PeerAnswer<NodeResponse>> read(NodeAddress node) {
    return read(node, context.ticker().nanos());
  }

  /** The same for a caller that has time for a slow node. */
  public CompletableFuture<PeerAnswer<NodeResponse>> read(NodeAddress node, long deadlineNanos) {
    if (node.id().equals(context.selfId())) {
      return readOwn()
          .thenApply(answer ->
              answer instanceof CallResult.Given<NodeResponse> given
                  ? PeerAnswer.of(given.message())
                  : PeerAnswer.none("too busy to report its status"));
    }
    NodeRequest request =
        NodeRequest.newBuilder().setGroupId(context.peerQueries().groupId()).build();
    return peers.askBefore(node, deadlineNanos, (stub, observer) -> stub.node(request, observer));
  }

  /** The status of each listed relay; never completes exceptionally. */
  public CompletableFuture<List<NodeStatus>> relays(long deadlineNanos) {
    long committed = context.leadership().standing().commitIndex();
    List<CompletableFuture<NodeStatus>> asked =
        new RelayRoster(context)
            .list().stream()
                .map(relay ->
                    read(relay, deadlineNanos)
                        .thenApply(answer ->
                            status(relay, answer, committed).toBuilder()
                                .setId(relay.id().substring(PeerIdentity.RELAY.length()))
                                .build()))
                .toList();
    return CompletableFuture.allOf(asked.toArray(CompletableFuture[]::new))
        .thenApply(all -> asked.stream().map(CompletableFuture::join).toList());
  }

  /** The status in {@code answer}, with the lag behind the index {@code committed}. */
  public static NodeStatus status(
      NodeAddress node, PeerAnswer<NodeResponse> answer, long committed) {
    NodeStatus.Builder status =
        answer
            .response()
            .map(NodeResponse::getStatus)
            .orElse(NodeStatus.getDefaultInstance())
            .toBuilder()
            .setId(node.id())
            .setClient(node.api())
            .setPeer(node.raft());
    if (answer.response().isEmpty()) {
      return status.setHealthy(false).setDetail(answer.whyNot()).build();
    }
    return status.setLagEntries(Math.max(0, committed - status.getApplied())).build();
  }

  /** This node's status. It lacks the lag, which needs the leader's commit index. */
  CompletableFuture<CallResult<NodeResponse>> readOwn() {
    CompletableFuture<CallResult<NodeResponse>> answer = new CompletableFuture<>();
    try {
      // The size of the store may have to be read from the disk.
      requests.readers().execute(() -> complete(answer));
    } catch (RejectedExecutionException e) {
      answer.complete(
          new CallResult.Failed<>(Failure.of(Reason.OVERLOADED, "too many reads are queued")));
    }
    return answer;
  }

  // Any exception goes to UnaryCall, which distinguishes store faults from other errors.
  private void complete(CompletableFuture<CallResult<NodeResponse>> answer) {
    try {
      answer.complete(new CallResult.Given<>(own()));
    } catch (RuntimeException | Error e) {
      answer.completeExceptionally(e);
    }
  }

  /** This node's status. May block on the disk. */
  public NodeResponse own() {
    requests.quota().updateAlarm();
    Leadership.Standing standing = context.leadership().standing();
    Optional<String> obstacle = readiness.obstacle();
    long applied;
    long revision;
    long hash;
    // From one snapshot, so that the hash belongs to the index.
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      applied = snapshot.applied().index();
      revision = snapshot.meta().revision();
      hash = snapshot.meta().stateHash();
    }
    NodeStatus.Builder status =
        NodeStatus.newBuilder()
            .setId(context.selfId())
            .setRole(role(standing.role()))
            .setHealthy(obstacle.isEmpty())
            .setApplied(Math.max(0, applied))
            .setDurable(Math.max(0, context.store().durable().index()))
            .setRevision(revision)
            .setStoreBytes(context.store().sizeBytes())
            .setVersion(context.version())
            .setHash(hash)
            .setMaxFeatureLevel(context.maxFeatureLevel())
            .setObservedCalls(context.accesses().observedCalls())
            .setTerm(standing.term());
    if (context.alarms().isRaised(Alarm.CORRUPT)) {
      status.setDetail("corrupt, not serving");
    } else {
      // A snapshot transfer is the reason why such a node is not ready, so it is reported first.
      context
          .checkpoints()
          .copying()
          .get()
          .or(() -> obstacle.map(why -> why + emptyLog(standing)))
          .ifPresent(status::setDetail);
    }
    context
        .alarms()
        .raised()
        .forEach((alarm, why) ->
            status.addAlarms(NodeAlarm.newBuilder().setName(alarm.name()).setDetail(why)));
    context.node(context.selfId()).ifPresent(self -> addresses(self, status));
    NodeResponse.Builder response = NodeResponse.newBuilder();
    context
        .leadership()
        .health()
        .syncs()
        .ifPresent(own -> response.setSyncMillis(own.medianMillis()));
    return response
        .setLeaderPriority(context.membership().leaderPriority())
        .setCannotCallLeader(readiness.link().isDown())
        .setAccess(RelayFeed.access(context))
        .addAllBlockingVoters(requests.disks().blockingVoters())
        .setStatus(status)
        .setCommitIndex(Math.max(0, standing.commitIndex()))
        .build();
  }

  /** Such a node is indistinguishable from one that has lost entries which it acknowledged. */
  private String emptyLog(Leadership.Standing standing) {
    Membership membership = context.membership();
    return standing.leader().isEmpty()
            && context.lifecycle().state().usesRaft()
            && !membership.isNewcomer()
            && membership.members().index() < 0
        ? ", and its log is empty, so its vote does not count once the cluster has data. Start a"
            + " quorum of the nodes that have run before"
        : "";
  }

  private void addresses(NodeAddress self, NodeStatus.Builder status) {
    status.setClient(self.api()).setPeer(self.raft());
    settings.etcd().ifPresent(etcd -> status.setEtcd(address(self, etcd.host(), etcd.port())));
    settings.web().ifPresent(web -> status.setWeb(address(self, web.host(), web.port())));
  }

  /** A listener on all interfaces is shown with the host that the cluster knows the node by. */
  private static String address(NodeAddress self, String host, int port) {
    if (ALL_INTERFACES.matcher(host).matches()) {
      return self.api().substring(0, self.api().lastIndexOf(':') + 1) + port;
    }
    return (host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host) + ":" + port;
  }

  private static NodeStatus.Role role(Leadership.Role role) {
    return switch (role) {
      case LEADER -> NodeStatus.Role.LEADER;
      case FOLLOWER -> NodeStatus.Role.FOLLOWER;
      case CANDIDATE -> NodeStatus.Role.CANDIDATE;
      case LEARNER, RELAY -> NodeStatus.Role.LEARNER;
      case NONE -> NodeStatus.Role.UNKNOWN;
    };
  }

  @Override
  public CompletableFuture<List<NodeStateHash>> at(long index, long deadlineNanos) {
    StateHashRequest request = hashRequest(index);
    List<CompletableFuture<NodeStateHash>> asked = new ArrayList<>();
    for (NodeAddress node : context.nodes()) {
      asked.add(
          node.id().equals(context.selfId())
              ? ownHash(index, deadlineNanos)
              : peers
                  .<StateHashResponse>askBefore(
                      node, deadlineNanos, (stub, observer) -> stub.stateHash(request, observer))
                  .thenApply(answer -> hash(node.id(), answer)));
    }
    return CompletableFuture.allOf(asked.toArray(CompletableFuture[]::new))
        .thenApply(all -> asked.stream().map(CompletableFuture::join).toList());
  }

  private StateHashRequest hashRequest(long index) {
    StateHashRequest.Builder request =
        StateHashRequest.newBuilder().setGroupId(context.peerQueries().groupId()).setIndex(index);
    context
        .store()
        .meta()
        .identity()
        .ifPresent(own -> request.setClusterId(own.clusterId()).setEpoch(own.epoch()));
    return request.build();
  }

  private CompletableFuture<NodeStateHash> ownHash(long index, long deadlineNanos) {
    boolean corrupt = context.alarms().isRaised(Alarm.CORRUPT);
    return context
        .peerQueries()
        .stateHash(index, deadlineNanos)
        .thenApply(answer -> new NodeStateHash(context.selfId(), answer, corrupt));
  }

  private static NodeStateHash hash(String node, PeerAnswer<StateHashResponse> answer) {
    if (answer.response().isEmpty()) {
      return new NodeStateHash(node, new PeerQueries.HashUnknown(answer.whyNot()), false);
    }
    StateHashResponse response = answer.response().get();
    return new NodeStateHash(
        node,
        response.hasHash()
            ? new PeerQueries.StateHash(response.getRevision(), response.getHash())
            : new PeerQueries.HashUnknown(response.getDetail()),
        response.getCorrupt());
  }
}
