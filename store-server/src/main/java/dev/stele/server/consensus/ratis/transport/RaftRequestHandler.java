// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.AppendCompletions;
import dev.stele.server.consensus.ratis.patch.CommitSignal;
import dev.stele.server.consensus.ratis.patch.ElectionTimeouts;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.InboundConnections.InboundConnection;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandler;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands requests of other nodes to Ratis. Runs on the loop of {@link TransportThreads#asked}.
 *
 * <p>Appends of the leader that this node already follows go to Ratis on the loop. They don't block
 * there, unless thousands of entries wait for the disk. All other appends may block: the first one
 * of a term writes the term, and may wait until an election of this node has ended. These run on
 * another thread. All later appends from any sender wait, because Ratis takes one append at a time.
 */
final class RaftRequestHandler {
  /**
   * The maximum number of appends queued behind a blocked one. A node that exceeds it is
   * disconnected.
   */
  static final int MAX_WAITING = 1_024;

  private static final int RETIRE_SECONDS = 1;

  private static final Logger LOG = LoggerFactory.getLogger(RaftRequestHandler.class);

  private final TransportSettings settings;
  private final RaftServer server;
  private final RaftRoles roles;
  private final VoteRule.Voter voter;
  private final RaftGroupId groupId;
  private final ByteString self;
  private final TransportThreads threads;
  private final EventLoop loop;
  private final Deque<Append> waiting = new ArrayDeque<>();
  private final ApplyPacer pacer;
  private final AnnouncedCommits announced = new AnnouncedCommits();
  private volatile Runnable committed = () -> {};
  private RaftServer.@Nullable Division division;
  private CompletableFuture<?> earlier = CompletableFuture.completedFuture(true);
  private boolean blocked;
  private volatile boolean retired;

  /** The connection of the last append that came from the leader. */
  private volatile @Nullable InboundConnection leader;

  RaftRequestHandler(
      TransportSettings settings,
      RaftServer server,
      VoteRule.Voter voter,
      RaftGroupId groupId,
      TransportThreads threads) {
    this.settings = settings;
    this.server = server;
    this.roles = new RaftRoles(server);
    this.voter = voter;
    this.groupId = groupId;
    this.self = ByteString.copyFromUtf8(settings.identity().raftId());
    this.threads = threads;
    this.loop = threads.asked();
    this.pacer = new ApplyPacer(settings.ticker());
  }

  /**
   * @param atNanos when it came in
   */
  private record Append(
      InboundConnection caller, long call, AppendEntriesRequestProto request, long atNanos) {}

  private interface Work {
    MessageLite run() throws IOException;
  }

  /** Makes Ratis complete appends on this loop. Ratis must have started. */
  void finishAppendsOnLoop(CommitSignal commits, Runnable onAnnouncedCommit) {
    AppendCompletions.moveTo(loop, division());
    committed =
        () -> {
          commits.signal();
          onAnnouncedCommit.run();
        };
    commits.deferWhile(() -> loop.inEventLoop() && pacer.defers());
  }

  /** Any thread. */
  void wantCommits() {
    pacer.wanted();
    InboundConnection last = leader;
    if (last != null) {
      last.wantCommits(settings.ticker().nanos());
    }
  }

  /** Handles the frames of {@code caller}, which has authenticated. */
  ChannelInboundHandler of(InboundConnection caller) {
    return new ChannelInboundHandlerAdapter() {
      @Override
      public void channelRead(ChannelHandlerContext context, Object message) throws IOException {
        ByteBuf frame = (ByteBuf) message;
        caller.partialSinceNanos = OptionalLong.empty();
        try {
          arrived(caller, FrameKind.of(frame.readByte()), frame.readLong(), frame);
        } finally {
          ReferenceCountUtil.release(frame);
        }
      }
    };
  }

  /**
   * Part of a frame has arrived. One entry can occupy a slow link for longer than an election
   * timeout, while heartbeats wait behind it. So its bytes count as a heartbeat at both ends.
   */
  void arriving(InboundConnection caller) {
    long now = settings.ticker().nanos();
    if (caller.partialSinceNanos.isEmpty()) {
      caller.partialSinceNanos = OptionalLong.of(now);
    } else if (now - caller.partialSinceNanos.getAsLong() >= settings.progressNanos()) {
      caller.partialSinceNanos = OptionalLong.of(now);
      caller.arrive(() -> heard(caller));
    }
  }

  private void heard(InboundConnection caller) {
    try {
      if (RaftPeerId.valueOf(caller.node()).equals(division().getInfo().getLeaderId())) {
        RatisInternals.get().resetElectionTimer(division());
      }
      caller.progress();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Handles a request. The caller releases the frame.
   *
   * @throws IOException if it is not a request that a node may send; the connection must then be
   *     closed
   */
  private void arrived(InboundConnection caller, @Nullable FrameKind kind, long call, ByteBuf frame)
      throws IOException {
    switch (Objects.requireNonNullElse(kind, FrameKind.FAILURE)) {
      case APPEND -> {
        int bytes = frame.readableBytes();
        AppendEntriesRequestProto request = caller.appends.parse(frame);
        pacer.received(bytes, request.getEntriesCount() == 0);
        long now = settings.ticker().nanos();
        admit(
            caller,
            call,
            checked(caller, request.getServerRequest()),
            request,
            () -> append(new Append(caller, call, request, now)));
      }
      case VOTE -> {
        RequestVoteRequestProto request =
            RequestVoteRequestProto.parser().parseFrom(frame.nioBuffer());
        admit(
            caller,
            call,
            checked(caller, request.getServerRequest()),
            request,
            () -> work(caller, call, () -> vote(request)));
      }
      case ELECTION -> {
        StartLeaderElectionRequestProto request =
            StartLeaderElectionRequestProto.parser().parseFrom(frame.nioBuffer());
        admit(
            caller,
            call,
            checked(caller, request.getServerRequest()),
            request,
            () -> work(caller, call, () -> synced(stand(request), 0)));
      }
      case INSTALL -> {
        InstallSnapshotRequestProto request =
            InstallSnapshotRequestProto.parser().parseFrom(frame.nioBuffer());
        admit(
            caller,
            call,
            checked(caller, request.getServerRequest()),
            request,
            () ->
                work(caller, call, () -> synced(settings.installs().installRequested(request), 0)));
      }
      case TERM -> {
        // Empty up to release 0.5.0.
        RaftRpcRequestProto request = caller.termQueries.parse(frame);
        admit(caller, call, request, request, () -> caller.answer(call, term()));
      }
      case ANNOUNCE -> announced(caller, TermIndexProto.parseFrom(FrameCodec.input(frame)));
      default -> throw new IOException(kind + " is not a valid request");
    }
  }

  /** Only the connection whose appends this node accepts in the current term may announce. */
  private void announced(InboundConnection caller, TermIndexProto synced) {
    caller.arrive(() -> {
      if (caller.equals(leader) && division().getInfo().getCurrentTerm() == synced.getTerm()) {
        commitAnnounced(synced.getTerm(), synced.getIndex(), Announcements.NONE);
      }
    });
  }

  /** Every request passes here, so a node of another history gets no response that counts. */
  private void admit(
      InboundConnection caller,
      long call,
      RaftRpcRequestProto addresses,
      MessageLite request,
      Runnable serve) {
    caller.arrive(() -> {
      try {
        settings.history().admit(addresses, request);
      } catch (IOException | RuntimeException e) {
        caller.fail(call, e);
        return;
      }
      serve.run();
    });
  }

  /**
   * The index carries this node's wall clock. Release 0.4.0 leaves it at 0, and ignores it. A
   * reverted node may have forgotten a later term, so it reports 0, which confirms no leader.
   */
  private MessageLite term() {
    return TermIndexProto.newBuilder()
        .setTerm(settings.history().isReverted() ? 0 : division().getInfo().getCurrentTerm())
        .setIndex(System.currentTimeMillis())
        .build();
  }

  private MessageLite vote(RequestVoteRequestProto request) throws IOException {
    RequestVoteReplyProto reply = voter.vote(request);
    if (request.getPreVote() || !reply.getServerReply().getSuccess()) {
      return synced(reply, 0);
    }
    RaftPeerId candidate = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
    settings.votes().syncVoteBeforeSend(request.getCandidateTerm(), candidate);
    return reply;
  }

  /**
   * A leader wants to transfer leadership to this node. If this node may not lead, it declines, and
   * the leader tries another node.
   */
  private MessageLite stand(StartLeaderElectionRequestProto request) throws IOException {
    if (!settings.votes().mayStand()) {
      throw new IOException("this node does not take part in elections as a candidate");
    }
    return server.startLeaderElection(request);
  }

  /**
   * Checks that the request's sender is the caller, its recipient is this node, and it is for this
   * cluster.
   */
  private RaftRpcRequestProto checked(InboundConnection caller, RaftRpcRequestProto request)
      throws IOException {
    if (!request.getRequestorId().equals(caller.nodeBytes)
        || !request.getReplyId().equals(self)
        || !request.getRaftGroupId().getId().equals(groupId.toByteString())) {
      throw new IOException(
          "peer "
              + caller.node()
              + " sent a request with the wrong sender, recipient or Raft group");
    }
    return request;
  }

  private void append(Append append) {
    if (!blocked && waiting.isEmpty() && isFollowed(append.request())) {
      serve(append);
    } else if (waiting.size() >= MAX_WAITING) {
      Io.close(append.caller().channel());
    } else {
      waiting.add(append);
      next();
    }
  }

  /** Whether Ratis can accept this append without first writing or waiting for anything. */
  private boolean isFollowed(AppendEntriesRequestProto request) {
    DivisionInfo info = division().getInfo();
    RaftPeerId leader = info.getLeaderId();
    return leader != null
        && info.isFollower()
        && info.getCurrentTerm() == request.getLeaderTerm()
        && request.getServerRequest().getRequestorId().equals(leader.toByteString());
  }

  /**
   * Stops passing appends to Ratis, which would log an error for each while it closes. Returns once
   * Ratis has received the earlier ones.
   */
  void retire() {
    retired = true;
    if (loop.inEventLoop()) {
      return;
    }
    try {
      boolean unused = loop.submit(() -> {}).await(RETIRE_SECONDS, TimeUnit.SECONDS);
    } catch (RejectedExecutionException e) {
      LOG.atDebug()
          .addKeyValue("node", settings.selfId())
          .log("the event loop had already stopped");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean isClosing() {
    return retired
        || LifeCycle.States.CLOSING_OR_CLOSED_OR_EXCEPTION.contains(
            division().getInfo().getLifeCycleState());
  }

  private void next() {
    while (!blocked && !waiting.isEmpty()) {
      Append append = waiting.remove();
      if (isFollowed(append.request())) {
        serve(append);
        continue;
      }
      blocked = true;
      try {
        threads.block(() -> {
          serve(append);
          unblock();
        });
      } catch (RejectedExecutionException e) {
        blocked = false;
        append.caller().fail(append.call(), e);
      }
    }
  }

  private void unblock() {
    try {
      loop.execute(() -> {
        blocked = false;
        next();
      });
    } catch (RejectedExecutionException e) {
      // The node is closed: the appends that wait are dropped.
      LOG.atDebug().addKeyValue("node", settings.selfId()).log("closed while appends were queued");
    }
  }

  /**
   * Passes an append to Ratis. Ratis responds immediately to entries that it has received before,
   * although they may not be on disk yet. So each response waits for the earlier ones.
   */
  private void serve(Append append) {
    if (isClosing()) {
      append.caller().fail(append.call(), new IOException("this node is stopping"));
      return;
    }
    try {
      settings.history().check(append.request());
      ElectionTimeouts.received(division(), append.request());
      CompletableFuture<AppendEntriesReplyProto> reply = roles.append(division(), append.request());
      boolean hasEntries = append.request().getEntriesCount() > 0;
      if (hasEntries && !earlier.isDone()) {
        reply = reply.thenCombine(earlier.handle((any, failure) -> true), (own, done) -> own);
      }
      CompletableFuture<?> answered =
          reply.whenComplete((own, failure) -> ended(append, own, failure));
      earlier = hasEntries ? answered : earlier;
    } catch (IOException | RuntimeException e) {
      append.caller().fail(append.call(), e);
    }
  }

  private void ended(
      Append append, @Nullable AppendEntriesReplyProto reply, @Nullable Throwable failure) {
    if (reply == null) {
      append.caller().fail(append.call(), unwrapped(failure));
      return;
    }
    long leaderTerm = append.request().getLeaderTerm();
    if (reply.getResult() != AppendResult.NOT_LEADER) {
      leader = append.caller();
      if (!settings.votes().mayStand()) {
        // Keeps the leader from batching: no other follower could win against a longer log here.
        append.caller().wantCommits(append.atNanos());
      }
      settings.commits().heard(leaderTerm, committed(append.request()), append.atNanos());
    }
    boolean taken = reply.getResult() == AppendResult.SUCCESS;
    if (taken && reply.getMatchIndex() > division().getRaftLog().getFlushIndex()) {
      append
          .caller()
          .fail(append.call(), new IOException("the entries are not yet synced to disk"));
      return;
    }
    if (taken && division().getInfo().getCurrentTerm() > leaderTerm) {
      // This node may have voted for a log without these entries, before Ratis appended them.
      append.caller().fail(append.call(), new IOException("this node is now in a later term"));
      return;
    }
    respond(append, reply, taken);
  }

  private void respond(Append append, AppendEntriesReplyProto reply, boolean taken) {
    long term = taken ? append.request().getLeaderTerm() : 0;
    if (settings.votes().isDurable(term)) {
      acknowledging(term, reply);
      append
          .caller()
          .answer(
              append.call(),
              reply.getIsHearbeat() ? new FrameCodec.Message(reply) : new AppendAck(reply));
    } else {
      work(
          append.caller(),
          append.call(),
          () -> {
            settings.votes().syncBeforeSend(term);
            acknowledging(term, reply);
            return reply;
          });
    }
  }

  /** Call this only when nothing can keep {@code reply} from counting as an acknowledgement. */
  private void acknowledging(long term, AppendEntriesReplyProto reply) {
    if (reply.getResult() == AppendResult.SUCCESS) {
      commitAnnounced(term, Announcements.NONE, reply.getMatchIndex());
    }
  }

  private void commitAnnounced(long term, long synced, long match) {
    if (!isClosing() && announced.commit(division().getRaftLog(), term, synced, match)) {
      committed.run();
    }
  }

  /**
   * The leader's commit index. The request's field for it is capped at what this node's log can
   * contain by then, so the other fields are checked too.
   */
  private static long committed(AppendEntriesRequestProto request) {
    long committed = request.getLeaderCommit();
    for (CommitInfoProto member : request.getCommitInfosList()) {
      committed = Math.max(committed, member.getCommitIndex());
    }
    return committed;
  }

  private static Throwable unwrapped(@Nullable Throwable failure) {
    if (failure instanceof CompletionException wrapped && wrapped.getCause() != null) {
      return wrapped.getCause();
    }
    return failure == null ? new IOException("no reply") : failure;
  }

  private void work(InboundConnection caller, long call, Work work) {
    block(
        caller,
        call,
        () -> {
          try {
            caller.answer(call, work.run());
          } catch (IOException | RuntimeException e) {
            caller.fail(call, e);
          }
        });
  }

  private void block(InboundConnection caller, long call, Runnable step) {
    try {
      threads.block(step);
    } catch (RejectedExecutionException e) {
      caller.fail(call, e);
    }
  }

  /** Returns {@code reply} once this node's term, which is at least {@code term}, is durable. */
  private MessageLite synced(MessageLite reply, long term) {
    settings.votes().syncBeforeSend(term);
    return reply;
  }

  private RaftServer.Division division() {
    RaftServer.Division known = division;
    if (known == null) {
      try {
        known = server.getDivision(groupId);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      division = known;
    }
    return known;
  }
}
