// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.etcd.MemberListRequest;
import dev.stele.proto.etcd.MemberListResponse;
import dev.stele.proto.peer.v1.EtcdMemberRequest;
import dev.stele.proto.peer.v1.EtcdMemberResponse;
import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.PeerClient;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Serves MemberList. Each node knows only its own client URLs, so it asks the others for theirs.
 */
public final class EtcdMembers {
  /** MemberList needs no credentials, so callers must not determine how often peers are asked. */
  private static final Duration REFRESH_EVERY = Duration.ofSeconds(1);

  private final ServerContext context;
  private final PeerClient peers;
  private final EtcdHeaders headers;

  /** The last response of each peer: one that is down stays listed with its URLs, as in etcd. */
  private final Map<String, List<String>> peerUrls = new ConcurrentHashMap<>();

  private volatile List<String> ownUrls = List.of();
  private @Nullable CompletableFuture<Void> refresh;
  private long refreshNanos;

  EtcdMembers(ServerContext context, PeerClient peers, EtcdHeaders headers) {
    this.context = context;
    this.peers = peers;
    this.headers = headers;
  }

  void advertise(List<String> urls) {
    ownUrls = List.copyOf(urls);
  }

  /** Serves {@code EtcdPeer.Member}. */
  public CompletableFuture<CallResult<EtcdMemberResponse>> own(
      Call call, EtcdMemberRequest request) {
    String group = context.peerQueries().groupId();
    if (!request.getGroupId().equals(group)) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "group_id",
          "group_id is " + request.getGroupId() + ", this is " + group);
    }
    return CallResult.now(EtcdMemberResponse.newBuilder().addAllClientUrls(ownUrls).build());
  }

  /**
   * Lists the nodes as this one knows them, even if the request is linearizable: clients ask for
   * the members to find a node that works, which must not depend on a quorum.
   */
  CompletableFuture<CallResult<MemberListResponse>> list(Call call, MemberListRequest request) {
    return refreshed().thenApply(done -> new CallResult.Given<>(response()));
  }

  /** Completes once each peer whose URLs are unknown has responded or timed out. */
  private synchronized CompletableFuture<Void> refreshed() {
    long now = context.ticker().nanos();
    if (refresh == null || now - refreshNanos >= REFRESH_EVERY.toNanos()) {
      List<NodeAddress> others =
          context.nodes().stream().filter(node -> !node.id().equals(context.selfId())).toList();
      peerUrls.keySet().retainAll(others.stream().map(NodeAddress::id).toList());
      List<CompletableFuture<Void>> awaited = new ArrayList<>();
      for (NodeAddress node : others) {
        boolean isKnown = !peerUrls.getOrDefault(node.id(), List.of()).isEmpty();
        CompletableFuture<Void> asked = ask(node);
        if (!isKnown) {
          awaited.add(asked);
        }
      }
      refresh = CompletableFuture.allOf(awaited.toArray(CompletableFuture[]::new));
      refreshNanos = now;
    }
    return refresh;
  }

  private CompletableFuture<Void> ask(NodeAddress node) {
    EtcdMemberRequest request =
        EtcdMemberRequest.newBuilder().setGroupId(context.peerQueries().groupId()).build();
    return peers
        .<EtcdMemberResponse>ask(
            node,
            (stub, observer) ->
                ClientCalls.asyncUnaryCall(
                    stub.getChannel()
                        .newCall(EtcdPeerGrpc.getMemberMethod(), stub.getCallOptions()),
                    request,
                    observer))
        .thenAccept(
            answer ->
                answer.response().ifPresent(it -> peerUrls.put(node.id(), it.getClientUrlsList())));
  }

  private MemberListResponse response() {
    List<NodeAddress> learners = context.membership().members().learners();
    // etcd reports no revision here, and this caller may have no permissions.
    MemberListResponse.Builder response = MemberListResponse.newBuilder().setHeader(headers.at(0));
    context.nodes().stream()
        .map(node -> member(node, learners.contains(node)))
        .sorted(Comparator.comparingLong(Member::getID))
        .forEach(response::addMembers);
    return response.build();
  }

  private Member member(NodeAddress node, boolean isLearner) {
    boolean isSelf = node.id().equals(context.selfId());
    boolean encrypted = context.tls().to(node.api()).isPresent();
    return Member.newBuilder()
        .setID(EtcdHeaders.memberId(node.id()))
        .setName(node.id())
        .addPeerURLs((encrypted ? "https://" : "http://") + node.raft())
        .addAllClientURLs(isSelf ? ownUrls : peerUrls.getOrDefault(node.id(), List.of()))
        .setIsLearner(isLearner)
        .build();
  }
}
