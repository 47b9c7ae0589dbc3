// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.CommitSignal;
import dev.stele.server.consensus.ratis.patch.ElectionTimeouts;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.Handshake.CalledHandshake;
import dev.stele.server.consensus.ratis.transport.TransportThreads.HostPort;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.socket.SocketChannel;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All connections between this node's Raft and the others. The node asks for votes only once its
 * vote for itself is durable. A leader's appends need no such check: its vote was synced when it
 * asked for votes, or, if it is the only voter, when it became the leader.
 */
final class RaftTransport implements RaftServerRpc {
  private static final Logger LOG = LoggerFactory.getLogger(RaftTransport.class);

  private final TransportSettings settings;
  private final RaftServer server;
  private final VoteRule.Voter voter;
  private final RaftGroupId groupId;
  private final RaftRpcRequestProto termQuery;
  private final Inquiries inquiries;
  private final Map<RaftPeerId, RaftPeer> peers = new ConcurrentHashMap<>();
  private final Map<RaftPeerId, OutboundConnection> outbound = new ConcurrentHashMap<>();

  /** In the order of {@link SpareRule}, so that a spare follower gets each entry last. */
  private final Map<RaftPeerId, PipelinedLogAppender> appenders =
      new ConcurrentSkipListMap<>(SpareRule.ORDER);

  private final WinnerRule winner = new WinnerRule();
  private final Announcements announcements = new Announcements();
  private final AtomicInteger transfers = new AtomicInteger();
  private @Nullable TransportThreads threads;
  private volatile @Nullable RaftRequestHandler requests;
  private volatile @Nullable DamagedEntryException damage;
  private volatile @Nullable CommitSignal commits;
  private volatile @Nullable FirstElection firstElection;
  private boolean closed;

  RaftTransport(TransportSettings settings, RaftServer server, VoteRule.Voter voter) {
    this.voter = voter;
    this.settings = settings;
    this.inquiries = new Inquiries(settings);
    termQuery =
        RaftRpcRequestProto.newBuilder()
            .setRequestorId(ByteString.copyFromUtf8(settings.identity().raftId()))
            .build();
    this.server = server;
    this.groupId = RaftGroupId.valueOf(UUID.fromString(settings.group()));
  }

  /**
   * Starts listening.
   *
   * @throws UncheckedIOException if the address is in use. Ratis assumes that nothing needs to be
   *     closed after an {@link IOException}.
   */
  @Override
  public synchronized void start() {
    if (closed) {
      throw new IllegalStateException("already closed");
    }
    TransportThreads started = new TransportThreads(settings.selfId(), settings.silenceNanos());
    threads = started;
    inquiries.start(started);
    InboundConnections inbound = new InboundConnections(settings.evicted());
    FirstElection first = new FirstElection(settings, this, server, groupId, started);
    firstElection = first;
    RaftRequestHandler handler =
        new RaftRequestHandler(settings, server, first.observing(voter), groupId, started);
    requests = handler;
    LeaderFailureDetector failureDetector =
        new LeaderFailureDetector(settings, this, server, groupId, inbound, started);
    ChannelFuture bound =
        started
            .server()
            .childHandler(
                new ChannelInitializer<SocketChannel>() {
                  @Override
                  protected void initChannel(SocketChannel channel) {
                    channel
                        .pipeline()
                        .addLast(
                            new CalledHandshake(
                                settings,
                                inbound,
                                handler,
                                inquiries,
                                failureDetector::disconnected,
                                started::block));
                  }
                })
            .bind(HostPort.of(settings.listen()).resolve())
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new UncheckedIOException(
          new IOException("cannot listen on " + settings.listen(), bound.cause()));
    }
  }

  /** Call this when Ratis has started. */
  synchronized void started(CommitSignal signal, Runnable onAnnouncedCommit) {
    Objects.requireNonNull(requests).finishAppendsOnLoop(signal, onAnnouncedCommit);
    commits = signal;
  }

  Inquiries inquiries() {
    return inquiries;
  }

  synchronized ScheduledExecutorService senderThread() {
    return Objects.requireNonNull(threads, "Raft has stopped").asking();
  }

  /** Wakes the apply thread; null until Ratis has started. */
  @Nullable CommitSignal commitSignal() {
    return commits;
  }

  void wantCommits() {
    RaftRequestHandler handler = requests;
    if (handler != null) {
      handler.wantCommits();
    }
    CommitSignal signal = commits;
    if (signal != null) {
      signal.wakeIfDeferred();
    }
  }

  WinnerRule winner() {
    return winner;
  }

  Announcements announcements() {
    return announcements;
  }

  void mayBeReadyToCampaign() {
    FirstElection first = firstElection;
    if (first != null) {
      first.mayBeReady();
    }
  }

  /** Returns the action that ends it. */
  Runnable beginTransfer() {
    transfers.incrementAndGet();
    return transfers::decrementAndGet;
  }

  boolean isTransferring() {
    return transfers.get() > 0;
  }

  /** Takes no more appends. Call this before Ratis closes. */
  void retire() {
    RaftRequestHandler handler = requests;
    if (handler != null) {
      handler.retire();
    }
  }

  /** Ends all connections and threads; blocks for some seconds at most. */
  @Override
  public void close() {
    TransportThreads running;
    synchronized (this) {
      closed = true;
      running = threads;
      threads = null;
    }
    if (running != null) {
      outbound.values().forEach(OutboundConnection::close);
      running.close();
    }
  }

  /**
   * A new address applies from the next connection on. So a member that still runs at its old one
   * receives its own move, and helps to commit it.
   */
  @Override
  public void addRaftPeers(Collection<RaftPeer> added) {
    added.forEach(peer -> peers.put(peer.getId(), peer));
  }

  /** The link to a peer; any thread. */
  synchronized OutboundConnection connection(RaftPeerId id) throws IOException {
    TransportThreads running = threads;
    if (running == null || !peers.containsKey(id)) {
      throw new IOException(
          running == null ? "the Raft listener is not running" : "unknown node " + id);
    }
    return outbound.computeIfAbsent(
        id,
        any -> new OutboundConnection(settings, id.toString(), () -> latestAddress(id), running));
  }

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    if (!settings.votes().mayStand()) {
      throw new IOException("this node does not take part in elections as a candidate");
    }
    RaftServer.Division division = server.getDivision(groupId);
    // Ratis read the request's term without this lock, so an append or a vote may still be saving
    // it. The sync below would take that for a failed write.
    synchronized (division) {
      if (!division.getInfo().isCandidate()) {
        throw new IOException("this node is no longer a candidate");
      }
    }
    RaftRoles.beforeStanding(division);
    Optional<ElectionTimeouts> timeouts = ElectionTimeouts.of(division);
    if (!request.getPreVote()) {
      timeouts.ifPresent(own -> own.round(request.getCandidateTerm()));
    }
    long beganNanos = settings.ticker().nanos();
    long roundNanos = timeouts.map(own -> own.maxRpcTimeoutMs() * 1_000_000L).orElse(0L);
    if (request.getPreVote()) {
      settings.votes().syncBeforeSend(request.getCandidateTerm());
    } else {
      RaftPeerId self = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
      settings.votes().syncVoteBeforeSend(request.getCandidateTerm(), self);
    }
    winner.asking(request, division.getRaftConf());
    try {
      RequestVoteReplyProto reply =
          ask(
              request.getServerRequest().getReplyId(),
              FrameKind.VOTE,
              stamped(request),
              RequestVoteReplyProto.parser(),
              Math.max(settings.askNanos(), roundNanos));
      winner.answered(request, reply);
      return reply;
    } catch (InterruptedIOException roundEnded) {
      if (request.getPreVote() && division.getInfo().isCandidate()) {
        timeouts.ifPresent(own -> own.preVoteUnanswered(settings.ticker().nanos() - beganNanos));
      }
      throw roundEnded;
    }
  }

  private RequestVoteRequestProto stamped(RequestVoteRequestProto request) {
    return request.toBuilder()
        .setServerRequest(settings.history().stamp(request.getServerRequest()))
        .build();
  }

  /**
   * Asks several peers how they would vote; the responses are not binding.
   *
   * @param nanos the timeout
   * @return the responses received before the timeout
   */
  List<RequestVoteReplyProto> soundOut(List<RequestVoteRequestProto> queries, long nanos)
      throws InterruptedException {
    Map<OutboundConnection, CompletableFuture<RequestVoteReplyProto>> asked = new HashMap<>();
    for (RequestVoteRequestProto query : queries) {
      try {
        OutboundConnection connection =
            connection(RaftPeerId.valueOf(query.getServerRequest().getReplyId()));
        asked.put(
            connection,
            connection.ask(FrameKind.VOTE, stamped(query), RequestVoteReplyProto.parser()));
      } catch (IOException unknown) {
        LOG.atDebug()
            .addKeyValue("node", settings.selfId())
            .setCause(unknown)
            .log("a Raft request was not sent");
      }
    }
    CompletableFuture<Void> all =
        CompletableFuture.allOf(asked.values().toArray(CompletableFuture[]::new));
    try {
      all.get(nanos, TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException some) {
      LOG.atDebug()
          .addKeyValue("node", settings.selfId())
          .setCause(some)
          .log("not all peers responded");
    }
    List<RequestVoteReplyProto> answers = new ArrayList<>();
    asked.forEach((connection, answer) -> {
      if (!answer.isDone()) {
        connection.giveUp(answer);
      } else if (!answer.isCompletedExceptionally()) {
        answers.add(answer.join());
      }
    });
    return answers;
  }

  /** Asks a peer for its term; fails when that can't be done over this transport. Any thread. */
  CompletableFuture<TermIndexProto> askTerm(String peer) {
    try {
      return connection(RaftPeerId.valueOf(peer)).askTerm(settings.history().stamp(termQuery));
    } catch (IOException unknown) {
      return CompletableFuture.failedFuture(unknown);
    }
  }

  boolean isCongested(String peer) {
    OutboundConnection connection = outbound.get(RaftPeerId.valueOf(peer));
    return connection != null && connection.isCongested();
  }

  /** Remembers the highest entry that this node could not read back. Any thread. */
  synchronized void damaged(DamagedEntryException found) {
    DamagedEntryException known = damage;
    if (known == null || known.index() < found.index()) {
      damage = found;
    }
  }

  /** That entry, as long as {@code log} has it. Takes no lock. */
  Optional<String> damageIn(RaftLog log) throws IOException {
    DamagedEntryException known = damage;
    return known == null || RatisInternals.get().locate(log, known.index()) == null
        ? Optional.empty()
        : Optional.of(String.valueOf(known.getMessage()));
  }

  /** Replaces the appender of any earlier leadership for the same peer. */
  void add(PipelinedLogAppender appender) {
    appenders.put(appender.getFollowerId(), appender);
  }

  /** May be one of an earlier leadership. */
  @Nullable PipelinedLogAppender appender(RaftPeerId follower) {
    return appenders.get(follower);
  }

  Collection<PipelinedLogAppender> appenders() {
    return appenders.values();
  }

  void remove(PipelinedLogAppender appender) {
    appenders.remove(appender.getFollowerId(), appender);
  }

  /** All nodes to which a leader sends its log; empty at any other node. Takes no lock. */
  List<FollowerInfo> followers() {
    List<FollowerInfo> followers = new ArrayList<>(appenders.size());
    for (LogAppender appender : appenders.values()) {
      if (appender.isRunning()) {
        followers.add(appender.getFollower());
      }
    }
    return followers;
  }

  /** Where a peer listens. */
  HostPort address(RaftPeerId id) throws IOException {
    if (!peers.containsKey(id)) {
      throw new IOException("unknown node " + id);
    }
    return latestAddress(id);
  }

  private HostPort latestAddress(RaftPeerId id) {
    return HostPort.of(settings.addresses().apply(peers.get(id)).raft());
  }

  /**
   * Reports a failure as a refusal, so that the transfer ends by its timeout. After an immediate
   * exception, Ratis would keep the transfer pending, and reject later transfers and membership
   * changes until the leader changes (RATIS-2834).
   */
  @Override
  public StartLeaderElectionReplyProto startLeaderElection(
      StartLeaderElectionRequestProto request) {
    try {
      return askToCampaign(request);
    } catch (IOException | RuntimeException e) {
      String successor = request.getServerRequest().getReplyId().toStringUtf8();
      LOG.atWarn()
          .addKeyValue("node", settings.selfId())
          .log("cannot transfer leadership to {}: {}", successor, e.toString());
      return StartLeaderElectionReplyProto.getDefaultInstance();
    }
  }

  private StartLeaderElectionReplyProto askToCampaign(StartLeaderElectionRequestProto request)
      throws IOException {
    return ask(
        request.getServerRequest().getReplyId(),
        FrameKind.ELECTION,
        request.toBuilder()
            .setServerRequest(settings.history().stamp(request.getServerRequest()))
            .build(),
        StartLeaderElectionReplyProto.parser(),
        settings.askNanos());
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    return ask(
        request.getServerRequest().getReplyId(),
        FrameKind.INSTALL,
        request.toBuilder()
            .setServerRequest(settings.history().stamp(request.getServerRequest()))
            .build(),
        InstallSnapshotReplyProto.parser(),
        settings.askNanos());
  }

  /** Appends go through {@link PipelinedLogAppender} alone. */
  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request) {
    throw new UnsupportedOperationException("appends are pipelined");
  }

  private <M extends MessageLite> M ask(
      ByteString peer, FrameKind kind, MessageLite request, Parser<M> parser, long nanos)
      throws IOException {
    OutboundConnection connection = connection(RaftPeerId.valueOf(peer));
    CompletableFuture<M> answer = connection.ask(kind, request, parser);
    try {
      return answer.get(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      InterruptedIOException interrupted = new InterruptedIOException(kind + " was cancelled");
      interrupted.initCause(e);
      throw interrupted;
    } catch (ExecutionException e) {
      throw new IOException(e.getCause());
    } catch (TimeoutException e) {
      throw new IOException(peer.toStringUtf8() + " did not respond to " + kind, e);
    } finally {
      if (!answer.isDone()) {
        connection.giveUp(answer);
      }
    }
  }

  /** Does nothing, because connections reconnect by themselves. */
  @Override
  public void handleException(RaftPeerId peer, Exception e, boolean reconnect) {}

  @Override
  public InetSocketAddress getInetSocketAddress() {
    return HostPort.of(settings.listen()).resolve();
  }

  @Override
  public RpcType getRpcType() {
    return new TransportType();
  }
}
