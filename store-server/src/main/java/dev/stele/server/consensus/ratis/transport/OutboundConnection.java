// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.Failures;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.Handshake.CallerHandshake;
import dev.stele.server.consensus.ratis.transport.TransportThreads.HostPort;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandler;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.collection.LongObjectHashMap;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection on which this node sends requests to one peer. It connects when there is a request
 * to send, and reconnects after a loss while there still is one. Runs on the loop of {@link
 * TransportThreads#asking}; other threads may only call the methods that say so.
 */
final class OutboundConnection implements Handshake.Caller {
  /**
   * The most requests that may wait for a connection. Usually there are no more than two: a vote
   * and a handover.
   */
  static final int MAX_WAITING = 64;

  /**
   * This many connection attempts are made without delay. Later attempts have a delay between them.
   */
  private static final int QUICK_ATTEMPTS = 5;

  private static final long QUICK_NANOS = 1_000_000;

  private static final Logger LOG = LoggerFactory.getLogger(OutboundConnection.class);

  private final TransportSettings settings;
  private final String peer;
  private final Supplier<HostPort> address;
  private final TransportThreads threads;
  private final EventLoop loop;
  private final LongObjectHashMap<Pending<?>> pending = new LongObjectHashMap<>();
  private final Deque<Runnable> waiting = new ArrayDeque<>();
  private final Deque<Pending<?>> refusable = new ArrayDeque<>();
  private final List<Watcher> watchers = new ArrayList<>();
  private State state = State.DOWN;
  private @Nullable CallerHandshake attempt;
  private @Nullable Channel channel;
  private long nextCall;
  private long contactNanos;
  private volatile long congestedUntilNanos;
  private int failures;
  private long failedNanos;

  /** How often this node has closed the connection since the peer last sent a frame. */
  private long drops;

  private boolean unreachable;
  private boolean avoidsTls;

  OutboundConnection(
      TransportSettings settings,
      String peer,
      Supplier<HostPort> address,
      TransportThreads threads) {
    this.settings = settings;
    this.peer = peer;
    this.address = address;
    this.threads = threads;
    this.loop = threads.asking();
    this.congestedUntilNanos = settings.ticker().nanos();
  }

  private enum State {
    DOWN,
    CONNECTING,
    UP,
    CLOSED
  }

  /** Receives the answer to one call; on the loop. */
  interface Answer<M> {
    void came(M message);

    void failed(IOException why);

    /** Whether a caller is still waiting for the response. */
    boolean isWanted();
  }

  /** Notified when the connection's state changes; on the loop. */
  interface Watcher {
    void up();

    void down();

    /** The connection's writability has changed. */
    void writable();

    /** The peer is receiving a large request. */
    void progressed();

    /**
     * Clients of the peer wait for commits.
     *
     * @param announcements whether the peer understands {@link Announcements}
     */
    void commitsWanted(boolean announcements);
  }

  private record Pending<M extends MessageLite>(Parser<M> parser, Answer<M> answer) {
    void came(ByteBuf frame) {
      M message;
      try {
        message = parser.parseFrom(FrameCodec.input(frame));
      } catch (InvalidProtocolBufferException e) {
        answer.failed(e);
        return;
      }
      answer.came(message);
    }
  }

  EventLoop loop() {
    return loop;
  }

  boolean isUp() {
    return state == State.UP;
  }

  boolean isWritable() {
    Channel open = channel;
    return state == State.UP && open != null && open.isWritable();
  }

  /** Whether requests have lately had to wait behind a large one. Any thread. */
  boolean isCongested() {
    return settings.ticker().nanos() - congestedUntilNanos < 0;
  }

  /** Keeps the link up from now on. */
  void watch(Watcher watcher) {
    watchers.add(watcher);
    if (state == State.UP) {
      watcher.up();
    } else {
      connect();
    }
  }

  void unwatch(Watcher watcher) {
    watchers.remove(watcher);
  }

  /** Sends a request on a connection that is up; the caller then calls {@link #flush}. */
  <M extends MessageLite> void call(
      FrameKind kind, MessageLite request, Parser<M> parser, Answer<M> answer) {
    call(kind, new FrameCodec.Message(request), parser, answer);
  }

  <M extends MessageLite> void call(
      FrameKind kind, FrameCodec.Payload request, Parser<M> parser, Answer<M> answer) {
    Channel open = channel;
    if (state != State.UP || open == null) {
      answer.failed(new IOException("there is no connection to " + peer));
      return;
    }
    ByteBuf frame = FrameCodec.of(open.alloc(), kind, nextCall, request);
    pending.put(nextCall++, new Pending<>(parser, answer));
    Io.write(open, frame);
  }

  /** Sends a message that has no response; the caller then calls {@link #flush}. */
  void tell(FrameKind kind, MessageLite message) {
    Channel open = channel;
    if (open != null) {
      Io.write(open, FrameCodec.of(open.alloc(), kind, 0, message));
    }
  }

  void flush() {
    Channel open = channel;
    if (open != null) {
      open.flush();
    }
  }

  /** Sends a request as soon as there is a connection; any thread. */
  <M extends MessageLite> CompletableFuture<M> ask(
      FrameKind kind, MessageLite request, Parser<M> parser) {
    Reply<M> reply = new Reply<>();
    if (!onLoop(() -> askOnLoop(kind, request, new Pending<>(parser, reply)))) {
      reply.failed(new IOException("this node is stopping"));
    }
    return reply.future;
  }

  /**
   * Asks the peer for its term and its wall clock. Fails at once when there is no connection. Any
   * thread.
   */
  CompletableFuture<TermIndexProto> askTerm(MessageLite request) {
    Reply<TermIndexProto> reply = new Reply<>();
    Runnable query =
        () -> {
          call(FrameKind.TERM, request, TermIndexProto.parser(), reply);
          flush();
        };
    if (!onLoop(query)) {
      reply.failed(new IOException("this node is stopping"));
    }
    return reply.future;
  }

  /** A response that another thread is waiting for. */
  private static final class Reply<M> implements Answer<M> {
    private final CompletableFuture<M> future = new CompletableFuture<>();

    @Override
    public void came(M message) {
      future.complete(message);
    }

    @Override
    public void failed(IOException why) {
      future.completeExceptionally(why);
    }

    @Override
    public boolean isWanted() {
      return !future.isDone();
    }
  }

  /** The caller no longer waits for {@code answer}; any thread. */
  void giveUp(CompletableFuture<?> answer) {
    answer.cancel(false);
    onLoop(() -> {
      pending.values().removeIf(call -> !call.answer().isWanted());
      if (isUp() && settings.ticker().nanos() - contactNanos > settings.silenceNanos()) {
        drop("the peer is not responding");
      }
    });
  }

  /** Runs {@code step} on the loop; false when that is closed. Any thread. */
  boolean onLoop(Runnable step) {
    try {
      loop.execute(step);
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }

  private <M extends MessageLite> void askOnLoop(
      FrameKind kind, MessageLite request, Pending<M> asked) {
    if (state == State.UP) {
      call(kind, request, asked.parser(), asked.answer());
      flush();
    } else if (state == State.CLOSED || waiting.size() >= MAX_WAITING) {
      asked
          .answer()
          .failed(new IOException("too many requests are waiting for a connection to " + peer));
    } else {
      waiting.add(() -> call(kind, request, asked.parser(), asked.answer()));
      refusable.add(asked);
      connect();
    }
  }

  /** Treats the connection as dead, and reconnects if there is a request to send. */
  void drop(String why) {
    Channel open = channel;
    if (open != null) {
      // A peer whose disk hangs accepts each new connection, and then says nothing.
      if (Long.bitCount(++drops) == 1) {
        LOG.atInfo()
            .addKeyValue("peer", peer)
            .addKeyValue("why", why)
            .log(
                "closed the connection to peer {}{}: {}",
                peer,
                drops == 1 ? "" : " " + drops + " times in a row",
                why);
      }
      Io.close(open);
      lost(attempt, null);
    }
  }

  private void connect() {
    if (state != State.DOWN) {
      return;
    }
    state = State.CONNECTING;
    CallerHandshake begun =
        new CallerHandshake(
            settings, peer, Handshake.Purpose.RAFT, this, threads::block, avoidsTls);
    attempt = begun;
    long pauseNanos = failures <= QUICK_ATTEMPTS ? QUICK_NANOS : settings.retryNanos();
    long nanos = pauseNanos - (settings.ticker().nanos() - failedNanos);
    if (failures == 0 || nanos <= 0) {
      resolve(begun);
    } else {
      Io.later(loop, nanos, () -> resolve(begun));
    }
  }

  /** A DNS lookup may be slow. */
  private void resolve(CallerHandshake begun) {
    try {
      threads.block(() -> {
        InetSocketAddress target = address.get().resolveQuickly();
        onLoop(() -> open(begun, target));
      });
    } catch (RejectedExecutionException e) {
      lost(begun, e);
    }
  }

  private void open(CallerHandshake begun, InetSocketAddress target) {
    if (begun != attempt) {
      return;
    }
    if (target.isUnresolved()) {
      // Netty would repeat the lookup on this loop, which also sends the other peers' heartbeats.
      lost(begun, new UnknownHostException("cannot resolve " + target.getHostString()));
      return;
    }
    Future<?> unusedConnected =
        threads
            .client()
            .handler(begun)
            .connect(target)
            .addListener(done -> {
              if (!done.isSuccess()) {
                lost(begun, done.cause());
              }
            });
  }

  @Override
  public void welcomed(CallerHandshake by, Channel connected) {
    if (by != attempt) {
      Io.close(connected);
      return;
    }
    state = State.UP;
    channel = connected;

    failures = 0;
    contactNanos = settings.ticker().nanos();
    if (unreachable) {
      unreachable = false;
      LOG.atInfo().addKeyValue("peer", peer).log("peer {} is reachable again", peer);
    }
    refusable.clear();
    for (Runnable call = waiting.poll(); call != null; call = waiting.poll()) {
      call.run();
    }
    flush();
    List.copyOf(watchers).forEach(Watcher::up);
  }

  @Override
  public ChannelInboundHandler answers() {
    return new ChannelInboundHandlerAdapter() {
      @Override
      public void channelRead(ChannelHandlerContext context, Object message) throws IOException {
        ByteBuf frame = (ByteBuf) message;
        try {
          received(frame);
        } finally {
          ReferenceCountUtil.release(frame);
        }
      }
    };
  }

  private void received(ByteBuf frame) throws IOException {
    contactNanos = settings.ticker().nanos();
    drops = 0;
    FrameKind kind = FrameKind.of(frame.readByte());
    if (kind == FrameKind.PROGRESS) {
      congestedUntilNanos = contactNanos + settings.silenceNanos();
      List.copyOf(watchers).forEach(Watcher::progressed);
      return;
    }
    if (kind == FrameKind.WANT_COMMITS) {
      boolean announcements = frame.readLong() == FrameCodec.TAKES_ANNOUNCEMENTS;
      List.copyOf(watchers).forEach(watcher -> watcher.commitsWanted(announcements));
      return;
    }
    Pending<?> asked = pending.remove(frame.readLong());
    if (kind == FrameKind.ANSWER && asked != null) {
      asked.came(frame);
    } else if (kind == FrameKind.FAILURE && asked != null) {
      byte[] text = new byte[frame.readableBytes()];
      frame.readBytes(text);
      asked
          .answer()
          .failed(new IOException("the request to " + peer + " failed: " + Failures.read(text)));
    } else {
      throw new IOException(kind + " from " + peer + " does not match any request");
    }
  }

  @Override
  public void writabilityChanged() {
    List.copyOf(watchers).forEach(Watcher::writable);
  }

  @Override
  public void lost(@Nullable CallerHandshake by, @Nullable Throwable why) {
    if (by == null || by != attempt) {
      return;
    }
    attempt = null;
    avoidsTls = by.failedInTls();
    boolean wasUp = state == State.UP;
    state = State.DOWN;
    channel = null;
    failures = Math.min(failures + 1, QUICK_ATTEMPTS + 1);
    failedNanos = settings.ticker().nanos();
    if (!wasUp && !unreachable && failures > QUICK_ATTEMPTS) {
      unreachable = true;
      // Only the message: the stack trace is internal to Netty and not useful.
      String words = why == null ? "the peer closed the connection" : why.getMessage();
      LOG.atWarn()
          .addKeyValue("peer", peer)
          .addKeyValue("why", words)
          .log("peer {} is unreachable: {}", peer, words);
    }
    failAll(new IOException("no connection to " + peer, why));
    if (wasUp) {
      List.copyOf(watchers).forEach(Watcher::down);
    }
    if (!watchers.isEmpty()) {
      connect();
    }
  }

  private void failAll(IOException why) {
    waiting.clear();
    List<Pending<?>> failed = new ArrayList<>(refusable);
    failed.addAll(pending.values());
    refusable.clear();
    pending.clear();
    failed.forEach(call -> call.answer().failed(why));
  }

  /** Closes the connection; pending requests fail. Any thread. */
  void close() {
    onLoop(this::closeOnLoop);
  }

  private void closeOnLoop() {
    state = State.CLOSED;
    attempt = null;
    Channel open = channel;
    channel = null;
    if (open != null) {
      Io.close(open);
    }
    failAll(new IOException("this node is stopping"));
  }
}
