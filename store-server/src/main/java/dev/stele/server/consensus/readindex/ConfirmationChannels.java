// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.proto.peer.v1.ConfirmTermRequest;
import dev.stele.proto.peer.v1.ConfirmTermResponse;
import dev.stele.proto.peer.v1.ConfirmedIndexRequest;
import dev.stele.proto.peer.v1.ConfirmedIndexResponse;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.PeerGrpc.PeerStub;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.readindex.BatchedReadIndex.LeaderQueries;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.membership.PeerLinks;
import dev.stele.server.membership.Peers;
import dev.stele.server.net.PeerChannels;
import dev.stele.server.port.Introduction;
import dev.stele.server.port.Membership.Nodes;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.PeerQueries.ConfirmedIndex;
import dev.stele.server.port.PeerQueries.IndexAnswer;
import dev.stele.server.port.PeerQueries.NotConfirmed;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.Ticker;
import dev.stele.server.port.Vote;
import io.grpc.ClientInterceptor;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One channel to each peer's API listener, for quorum checks and followers' ReadIndex requests. Any
 * thread; only {@link #close} blocks.
 */
public final class ConfirmationChannels
    implements TermQueries, LeaderQueries, PeerLinks, AutoCloseable {
  private static final Metadata.Key<String> INTRODUCTION =
      Metadata.Key.of(Introduction.ANSWER_HEADER, Metadata.ASCII_STRING_MARSHALLER);

  private final PeerIdentity identity;
  private final String groupId;
  private final Ticker ticker;
  private final NodeTls tls;
  private volatile Map<String, PeerLink> links = Map.of();
  private volatile @Nullable Nodes roster;
  private volatile @Nullable List<NodeAddress> followed;
  private volatile int followedTls;
  private final PeerChannels channels = new PeerChannels("stele-confirm");
  private volatile Supplier<Optional<ClusterIdentity>> history = Optional::empty;
  private boolean closed;

  public ConfirmationChannels(PeerIdentity identity, String groupId, Ticker ticker, NodeTls tls) {
    this.tls = tls;
    this.identity = identity;
    this.groupId = groupId;
    this.ticker = ticker;
  }

  /** Names this node's history in quorum checks, so that no node of another one confirms them. */
  public void useHistory(Supplier<Optional<ClusterIdentity>> own) {
    history = own;
  }

  /** Makes the cluster's nodes reachable from now on, and follows membership changes. */
  public void follow(Nodes belonging) {
    roster = belonging;
    tls.follow(belonging);
    keepUp();
  }

  /**
   * Follows changes to the membership and to the nodes' connection settings. This is cheap: the
   * list is the same object until it changes.
   */
  private void keepUp() {
    Nodes source = roster;
    if (source != null && (source.nodes() != followed || tls.changes() != followedTls)) {
      catchUp(source);
    }
  }

  private synchronized void catchUp(Nodes source) {
    List<NodeAddress> nodes = source.nodes();
    int encryption = tls.changes();
    if (!closed && (nodes != followed || encryption != followedTls)) {
      connect(nodes);
      followed = nodes;
      followedTls = encryption;
    }
  }

  private @Nullable PeerLink link(String member) {
    keepUp();
    return links.get(member);
  }

  /**
   * Sets which nodes can be asked; ignores this node itself. Connections to unchanged addresses
   * stay open, and the others are closed.
   */
  public synchronized void connect(Collection<NodeAddress> nodes) {
    if (closed) {
      throw new IllegalStateException("closed");
    }
    Map<String, PeerLink> next = new HashMap<>();
    for (NodeAddress node : nodes) {
      if (!node.id().equals(identity.memberId())) {
        PeerLink known = links.get(node.id());
        boolean same = known != null && known.fits(node, tls);
        next.put(node.id(), same ? known : link(node));
      }
    }
    Map<String, PeerLink> before = links;
    links = Map.copyOf(next);
    before.values().stream().filter(link -> !next.containsValue(link)).forEach(PeerLink::retire);
  }

  @Override
  public CompletableFuture<TermAnswer> ask(String member, long term, long deadlineNanos) {
    PeerLink link = link(RaftIds.node(member));
    if (link == null) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("the address of " + member + " is unknown"));
    }
    ConfirmTermRequest.Builder request =
        ConfirmTermRequest.newBuilder()
            .setGroupId(groupId)
            .setFrom(identity.memberId())
            .setTo(member)
            .setTerm(term);
    history.get().ifPresent(own -> request.setClusterId(own.clusterId()).setEpoch(own.epoch()));
    return link.<ConfirmTermResponse>call(
            deadlineNanos, (peer, observer) -> peer.confirmTerm(request.build(), observer))
        .thenApply(
            answer -> new TermAnswer(answer.getGroupId(), answer.getMember(), answer.getTerm()));
  }

  @Override
  public CompletableFuture<IndexAnswer> confirmedIndex(
      String leader, Optional<Vote> vote, long deadlineNanos) {
    PeerLink link = link(leader);
    if (link == null) {
      return CompletableFuture.completedFuture(
          new NotConfirmed(
              Reason.NO_QUORUM, "the address of the leader " + leader + " is unknown"));
    }
    ConfirmedIndexRequest request =
        ConfirmedIndexRequest.newBuilder().setGroupId(groupId).setFrom(identity.memberId()).build();
    return link.<ConfirmedIndexResponse>call(
            deadlineNanos,
            (peer, observer) -> withVote(peer, vote).confirmedIndex(request, observer))
        .handle((answer, failure) -> indexAnswer(leader, answer, failure));
  }

  private static PeerStub withVote(PeerStub peer, Optional<Vote> vote) {
    return vote.map(PeerHeaders::vote).map(peer::withInterceptors).orElse(peer);
  }

  /** Asks questions about membership over these channels. */
  public Peers peers() {
    return new Peers(this, groupId, ticker);
  }

  @Override
  public <R> CompletableFuture<R> call(
      String member, long deadlineNanos, BiConsumer<PeerStub, StreamObserver<R>> call) {
    PeerLink link = link(member);
    return link == null
        ? CompletableFuture.failedFuture(
            new IllegalStateException("the address of " + member + " is unknown"))
        : link.call(deadlineNanos, call::accept);
  }

  @Override
  public <R> CompletableFuture<R> callOnce(
      NodeAddress node, long deadlineNanos, BiConsumer<PeerStub, StreamObserver<R>> call) {
    return once(link(node), deadlineNanos, call::accept);
  }

  @Override
  public <R> CompletableFuture<R> callAnyway(
      NodeAddress node, long deadlineNanos, BiConsumer<PeerStub, StreamObserver<R>> call) {
    PeerLink known = link(node.id());
    return known == null
        ? callOnce(node, deadlineNanos, call)
        : known.call(deadlineNanos, call::accept);
  }

  private static IndexAnswer indexAnswer(
      String leader, ConfirmedIndexResponse answer, Throwable failure) {
    if (failure != null) {
      boolean silent = Status.fromThrowable(failure).getCode() == Status.Code.DEADLINE_EXCEEDED;
      String what =
          silent
              ? " is not responding"
              : " did not confirm its leadership: " + failure.getMessage();
      return new NotConfirmed(Reason.NO_QUORUM, "the leader " + leader + what);
    }
    if (!answer.getMember().equals(leader)) {
      return new NotConfirmed(
          Reason.NO_QUORUM,
          "sent the request to " + leader + ", but " + answer.getMember() + " responded");
    }
    return new ConfirmedIndex(answer.getTerm(), answer.getIndex());
  }

  /**
   * Asks the process at the address of {@code node} to introduce itself, and sends it nothing but
   * {@code challenge}. Empty if the process does not support this request; fails if it is
   * unreachable.
   */
  public CompletableFuture<Optional<String>> introduction(
      NodeAddress node, String challenge, long deadlineNanos) {
    PeerLink stranger = new PeerLink(channels, node, tls, PeerHeaders.challenge(challenge), ticker);
    return once(stranger, deadlineNanos, Peers::knock)
        .handle((answer, failure) -> {
          Status status = failure == null ? Status.OK : Status.fromThrowable(failure);
          if (failure != null && status.getCode() != Status.Code.UNAUTHENTICATED) {
            throw status.asRuntimeException();
          }
          Metadata trailers = failure == null ? null : Status.trailersFromThrowable(failure);
          return Optional.ofNullable(trailers).map(given -> given.get(INTRODUCTION));
        });
  }

  /** Asks a member for its status, over the connection that reads use. */
  public CompletableFuture<NodeStatus> memberStatus(String member, long deadlineNanos) {
    NodeRequest request = NodeRequest.newBuilder().setGroupId(groupId).build();
    return this.<NodeResponse>call(
            member, deadlineNanos, (peer, observer) -> peer.node(request, observer))
        .thenApply(NodeResponse::getStatus);
  }

  /** Asks a node for its status. It need not be in the configuration yet. */
  public CompletableFuture<NodeResponse> status(NodeAddress node, long deadlineNanos) {
    NodeRequest request = NodeRequest.newBuilder().setGroupId(groupId).build();
    return callOnce(node, deadlineNanos, (peer, observer) -> peer.node(request, observer));
  }

  private PeerLink link(NodeAddress node) {
    return new PeerLink(channels, node, tls, PeerHeaders.of(identity, node.id()), ticker);
  }

  private static <R> CompletableFuture<R> once(
      PeerLink link, long deadlineNanos, PeerLink.Call<R> call) {
    return link.call(deadlineNanos, call).whenComplete((answer, failure) -> link.drop());
  }

  /** Closes all connections; requests in flight fail. Idempotent. */
  @Override
  public synchronized void close() {
    closed = true;
    links.values().forEach(PeerLink::close);
    links = Map.of();
    channels.close();
  }

  /** The connection to one other node. */
  static final class PeerLink implements AutoCloseable {
    /** A dead connection with a call on it is noticed after twice this time at most. */
    static final long KEEP_ALIVE_MILLIS = 10_000;

    /** After a peer comes back, the next call reconnects within this time. */
    static final long RECONNECT_MILLIS = 250;

    private static final long RECONNECT_NANOS = TimeUnit.MILLISECONDS.toNanos(RECONNECT_MILLIS);

    private final String target;
    private final boolean secured;
    private final int generation;
    private final Ticker ticker;
    private final ManagedChannel channel;
    private final PeerStub stub;
    private final AtomicLong lastReconnectNanos;

    PeerLink(
        PeerChannels channels,
        NodeAddress node,
        NodeTls tls,
        ClientInterceptor headers,
        Ticker ticker) {
      this.target = node.api();
      this.secured = tls.to(node).isPresent();
      this.generation = tls.generation();
      this.ticker = ticker;
      lastReconnectNanos = new AtomicLong(ticker.nanos() - RECONNECT_NANOS);
      channel =
          channels
              .to(node, tls.to(node), tls.mode())
              .disableRetry()
              .keepAliveTime(KEEP_ALIVE_MILLIS, TimeUnit.MILLISECONDS)
              .keepAliveTimeout(KEEP_ALIVE_MILLIS, TimeUnit.MILLISECONDS)
              .build();
      stub = PeerGrpc.newStub(channel).withInterceptors(headers);
    }

    /** One call of the peer's service. */
    @FunctionalInterface
    interface Call<R> {
      void start(PeerStub peer, StreamObserver<R> observer);
    }

    /** Whether this link matches the current address and TLS settings for {@code node}. */
    boolean fits(NodeAddress node, NodeTls tls) {
      return target.equals(node.api())
          && secured == tls.to(node).isPresent()
          && generation == tls.generation();
    }

    /** Calls the peer; the future completes exceptionally when there is no answer in time. */
    <R> CompletableFuture<R> call(long deadlineNanos, Call<R> call) {
      reconnectIfDue();
      CompletableFuture<R> answer = new CompletableFuture<>();
      long nanos = deadlineNanos - ticker.nanos();
      PeerStub peer = stub.withDeadlineAfter(nanos, TimeUnit.NANOSECONDS);
      // A quorum check serves many reads. In the gRPC context of the read that started it, the
      // check would be cancelled together with that read.
      Context.ROOT.run(() -> call.start(peer, new Answer<>(answer)));
      return answer;
    }

    /**
     * Reconnects soon after a failure. gRPC would back off for up to two minutes, but a peer that
     * is back can vote again, and reads need its response.
     */
    private void reconnectIfDue() {
      if (channel.getState(false) != ConnectivityState.TRANSIENT_FAILURE) {
        return;
      }
      long last = lastReconnectNanos.get();
      long now = ticker.nanos();
      if (now - last >= RECONNECT_NANOS && lastReconnectNanos.compareAndSet(last, now)) {
        channel.resetConnectBackoff();
      }
    }

    /** Closes the connection when the calls in flight have ended, which all have deadlines. */
    void retire() {
      channel.shutdown();
    }

    /** Closes the connection without waiting. */
    void drop() {
      channel.shutdownNow();
    }

    @Override
    public void close() {
      channel.shutdownNow();
      try {
        channel.awaitTermination(1, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    /** The one answer of a unary call. */
    private static final class Answer<R> implements StreamObserver<R> {
      private final CompletableFuture<R> future;

      Answer(CompletableFuture<R> future) {
        this.future = future;
      }

      @Override
      public void onNext(R value) {
        future.complete(value);
      }

      @Override
      public void onError(Throwable failure) {
        future.completeExceptionally(failure);
      }

      @Override
      public void onCompleted() {
        future.completeExceptionally(
            Status.INTERNAL
                .withDescription("the peer closed the call without a response")
                .asException());
      }
    }
  }
}
