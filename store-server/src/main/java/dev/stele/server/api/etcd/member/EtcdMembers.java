// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.etcd.MemberListRequest;
import dev.stele.proto.etcd.MemberListResponse;
import dev.stele.proto.peer.v1.EtcdMemberRequest;
import dev.stele.proto.peer.v1.EtcdMemberResponse;
import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.proto.peer.v1.EtcdPeerTls;
import dev.stele.proto.peer.v1.EtcdRosterEntry;
import dev.stele.proto.peer.v1.EtcdRosterRequest;
import dev.stele.proto.peer.v1.EtcdRosterResponse;
import dev.stele.server.api.etcd.EtcdHeaders;
import dev.stele.server.core.model.FeatureLevels;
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
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Serves MemberList: the Raft configuration, and the pending members of {@link MemberFacts}. It
 * asks the peers for their client URLs, because the recorded ones may be outdated or missing.
 */
public final class EtcdMembers {
  /** MemberList needs no credentials, so callers must not determine how often peers are asked. */
  private static final Duration REFRESH_EVERY = Duration.ofSeconds(1);

  /** Callers share a refresh, so it has a deadline of its own. */
  private static final Duration REFRESH_TIME = Duration.ofSeconds(8);

  /** The wait for a peer that has failed before, and for a caller whose timeout is unknown. */
  private static final Duration SHORT_WAIT = Duration.ofSeconds(1);

  /** The wait for a peer whose URLs are known, but may have changed in a restart. */
  private static final Duration KNOWN_PEER_WAIT = Duration.ofMillis(250);

  private final ServerContext context;
  private final PeerClient peers;
  private final EtcdHeaders headers;
  private final MemberFacts facts;
  private final String ownName;
  private final List<String> ownUrls;

  /**
   * The last known URLs of each peer: one that is down stays listed with them, as in etcd. Empty
   * for a peer that has only failed, and has no recorded URLs.
   */
  private final Map<String, List<String>> peerUrls = new ConcurrentHashMap<>();

  /** The URLs in each peer's fact when it was last read. A response since then is newer. */
  private final Map<String, List<String>> recordedUrls = new ConcurrentHashMap<>();

  private @Nullable CompletableFuture<Void> refresh;
  private long refreshNanos;
  private List<NodeAddress> refreshedNodes = List.of();

  /**
   * @param ownName empty unless the node runs under {@code stele etcd serve}
   * @param ownUrls where clients reach this node's etcd listener
   */
  public EtcdMembers(
      ServerContext context,
      PeerClient peers,
      EtcdHeaders headers,
      String ownName,
      List<String> ownUrls) {
    this.facts = new MemberFacts(context);
    this.ownName = ownName;
    this.ownUrls = List.copyOf(ownUrls);
    this.context = context;
    this.peers = peers;
    this.headers = headers;
  }

  String ownName() {
    return ownName;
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
    return CallResult.now(self());
  }

  private EtcdMemberResponse self() {
    return EtcdMemberResponse.newBuilder()
        .addAllClientUrls(ownUrls)
        .setName(ownName)
        .setPeerTls(ownTls())
        .build();
  }

  EtcdPeerTls ownTls() {
    return switch (context.tls().mode()) {
      case OFF -> EtcdPeerTls.ETCD_PEER_TLS_OFF;
      case ALLOW -> EtcdPeerTls.ETCD_PEER_TLS_ALLOW;
      case REQUIRE -> EtcdPeerTls.ETCD_PEER_TLS_REQUIRE;
    };
  }

  /** Serves {@code EtcdRoster.List}. */
  public CompletableFuture<CallResult<EtcdRosterResponse>> roster(
      Call call, EtcdRosterRequest request) {
    EtcdRosterResponse.Builder roster = EtcdRosterResponse.newBuilder();
    if (!ownName.isEmpty()) {
      roster.setRepairs(context.store().meta().featureLevel() >= FeatureLevels.INCARNATIONS);
      Map<String, Member> recorded = facts.read();
      for (NodeAddress node : context.nodes()) {
        Member member = recorded.getOrDefault(node.id(), Member.getDefaultInstance());
        roster.addMembers(entry(node).setStarted(!member.getName().isEmpty()));
      }
      facts.pending(recorded).forEach(node -> roster.addMembers(entry(node).setPending(true)));
    }
    return CallResult.now(roster.build());
  }

  private static EtcdRosterEntry.Builder entry(NodeAddress node) {
    return EtcdRosterEntry.newBuilder().setId(node.id()).setApi(node.api()).setRaft(node.raft());
  }

  /**
   * Lists the nodes as this one knows them, even if the request is linearizable: clients ask for
   * the members to find a node that works, which must not depend on a quorum.
   */
  public CompletableFuture<CallResult<MemberListResponse>> list(
      Call call, MemberListRequest request) {
    boolean isPatient =
        !call.hasDefaultDeadline()
            && !others().stream().map(NodeAddress::id).allMatch(peerUrls::containsKey);
    long waitNanos =
        Math.min(call.remainingNanos() / 2, (isPatient ? REFRESH_TIME : SHORT_WAIT).toNanos());
    return peers
        .atMost(Duration.ofNanos(waitNanos), refreshed())
        .thenApply(done -> new CallResult.Given<>(response()));
  }

  private List<NodeAddress> others() {
    return context.nodes().stream().filter(node -> !node.id().equals(context.selfId())).toList();
  }

  /** Completes once each peer has responded or timed out. */
  private synchronized CompletableFuture<Void> refreshed() {
    long now = context.ticker().nanos();
    if (refresh == null
        || now - refreshNanos >= REFRESH_EVERY.toNanos()
        || !refreshedNodes.equals(context.nodes())) {
      refreshedNodes = context.nodes();
      List<NodeAddress> others = others();
      List<String> ids = others.stream().map(NodeAddress::id).toList();
      peerUrls.keySet().retainAll(ids);
      recordedUrls.keySet().retainAll(ids);
      List<CompletableFuture<Void>> awaited = new ArrayList<>();
      for (NodeAddress node : others) {
        CompletableFuture<Void> asked =
            ask(node, now + REFRESH_TIME.toNanos()).thenAccept(response -> {});
        boolean isKnown = !peerUrls.getOrDefault(node.id(), List.of()).isEmpty();
        awaited.add(isKnown ? peers.atMost(KNOWN_PEER_WAIT, asked) : asked);
      }
      refresh = CompletableFuture.allOf(awaited.toArray(CompletableFuture[]::new));
      refreshNanos = now;
    }
    return refresh;
  }

  /** Asks {@code node}, and remembers its client URLs. Empty if it does not respond. */
  CompletableFuture<Optional<EtcdMemberResponse>> ask(NodeAddress node, long deadlineNanos) {
    if (node.id().equals(context.selfId())) {
      return CompletableFuture.completedFuture(Optional.of(self()));
    }
    List<String> urls =
        recorded().getOrDefault(node.id(), Member.getDefaultInstance()).getClientURLsList();
    if (!urls.isEmpty() && !urls.equals(recordedUrls.put(node.id(), urls))) {
      peerUrls.put(node.id(), urls);
    }
    EtcdMemberRequest request =
        EtcdMemberRequest.newBuilder().setGroupId(context.peerQueries().groupId()).build();
    return peers
        .<EtcdMemberResponse>askBefore(
            node,
            deadlineNanos,
            (stub, observer) ->
                ClientCalls.asyncUnaryCall(
                    stub.getChannel()
                        .newCall(EtcdPeerGrpc.getMemberMethod(), stub.getCallOptions()),
                    request,
                    observer))
        .thenApply(answer -> {
          answer.response().ifPresent(it -> peerUrls.put(node.id(), it.getClientUrlsList()));
          peerUrls.putIfAbsent(node.id(), List.of());
          return answer.response();
        });
  }

  private MemberListResponse response() {
    // etcd reports no revision here, and this caller may have no permissions.
    return MemberListResponse.newBuilder().setHeader(headers.at(0)).addAllMembers(known()).build();
  }

  private Map<String, Member> recorded() {
    return ownName.isEmpty() ? Map.of() : facts.read();
  }

  /** The members, without asking any peer. */
  List<Member> known() {
    Map<String, Member> recorded = recorded();
    List<NodeAddress> learners = context.membership().members().learners();
    return Stream.concat(
            context.nodes().stream()
                .map(node -> member(node, recorded.get(node.id()), learners.contains(node))),
            facts.pending(recorded).stream().map(node -> recorded.get(node.id())))
        .sorted(Comparator.comparingLong(Member::getID))
        .toList();
  }

  private Member member(NodeAddress node, @Nullable Member recorded, boolean isLearner) {
    boolean isSelf = node.id().equals(context.selfId());
    boolean encrypted =
        ownName.isEmpty() ? context.tls().to(node).isPresent() : facts.hasHttps(recorded);
    String name = recorded == null ? "" : recorded.getName();
    return Member.newBuilder()
        .setID(EtcdHeaders.memberId(node.id()))
        .setName(ownName.isEmpty() ? node.id() : (isSelf ? ownName : name))
        .addPeerURLs((encrypted ? "https://" : "http://") + node.raft())
        .addAllClientURLs(isSelf ? ownUrls : peerUrls.getOrDefault(node.id(), List.of()))
        .setIsLearner(isLearner)
        .build();
  }
}
