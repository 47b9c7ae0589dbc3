// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.common.DroppedConnections.Cause;
import dev.stele.server.common.NodeTls;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.net.ConnectionTrust;
import dev.stele.server.net.PeerChannels;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.server.port.Ticker;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.ServerTls;
import dev.stele.tls.TlsContext.Peer;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets one port accept both TLS and plaintext connections, distinguished by the first byte.
 * Handshakes run on dedicated threads, so that they never delay calls. Peers have their own,
 * because forwarded writes and quorum checks must not wait for reconnecting clients.
 */
public final class TlsAcceptor implements AutoCloseable {
  /** The timeout from accepting a connection to the end of its handshake. */
  static final Duration HANDSHAKE = Duration.ofSeconds(10);

  /** The error for a plaintext client of a node that requires TLS. */
  public static final String ONLY_TLS =
      "this node accepts TLS only: give the client the cluster's CA certificate (--ca)";

  /** The first byte of a TLS connection: a record of the handshake (RFC 8446, 5.1). */
  private static final int HANDSHAKE_RECORD = 0x16;

  /** The handshakes of clients leave half of the CPUs to consensus and to calls. */
  static final int THREADS = Runtime.getRuntime().availableProcessors() < 4 ? 1 : 2;

  /** With this many handshakes waiting, the threads are saturated. */
  static final int BACKLOG = 32;

  private static final int PEER_THREADS = 2;

  /** How much of a connection's first read is searched for the peers' protocol. */
  private static final int HELLO_BYTES = 4 << 10;

  private static final Logger log = LoggerFactory.getLogger(TlsAcceptor.class);

  private final NodeTls tls;
  private final int maxPending;
  private final AtomicInteger pending = new AtomicInteger();
  private final AtomicInteger pendingInReserve = new AtomicInteger();
  private final ThreadPoolExecutor threads = pool("stele-handshake", THREADS);
  private final ThreadPoolExecutor peerThreads = pool("stele-peer-handshake", PEER_THREADS);
  private final HandshakeQueue queue = new HandshakeQueue(threads, threads.getQueue());
  private final HandshakeQueue peerQueue = new HandshakeQueue(peerThreads, peerThreads.getQueue());
  final Counter refused;

  /** The pending connections without a complete ClientHello, the oldest first. Its own lock. */
  private final Set<FirstByte> silent = new LinkedHashSet<>();

  /**
   * @param maxPending connections that may be in their handshake at one time; more are closed,
   *     unless they are from peers
   */
  TlsAcceptor(NodeTls tls, int maxPending, MeterRegistry meters) {
    this.tls = tls;
    this.maxPending = maxPending;
    refused =
        Counter.builder("stele.rejected")
            .description("Requests that were rejected or dropped")
            .tag("reason", "TLS_HANDSHAKE")
            .register(meters);
  }

  private static ThreadPoolExecutor pool(String name, int size) {
    // The queue is bounded by the pending connections, each of which has one task, and by the JWTs
    // that may be checked at one time.
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            size, size, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), WorkerThread.named(name));
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  Executor threads() {
    return queue;
  }

  /** Whether the certificate of {@code caller} is valid for the peer {@code relay/ID}. */
  boolean isRelay(Caller caller, String peer) {
    return tls.context()
        .filter(own -> own.isRelay(new CertificateName(caller.name()), peer))
        .isPresent();
  }

  boolean isBackedUp() {
    return queue.waiting() >= BACKLOG;
  }

  boolean isRequiredWith(String peer) {
    return tls.isRequiredWith(peer);
  }

  /** Whether TLS is required. */
  boolean required() {
    return tls.mode() == Mode.REQUIRE;
  }

  /**
   * Sets up the newly accepted {@code channel} for both TLS and plaintext. Returns false if too
   * many handshakes are in progress.
   *
   * @param context null without TLS
   * @param servesPeers whether other nodes call at this listener
   */
  boolean accept(
      Channel channel, Connection connection, @Nullable ServerTls context, boolean servesPeers) {
    if (context == null) {
      connection.plaintext(required());
      return true;
    }
    boolean inReserve = !tryTake(pending, maxPending) && !replaceSilent();
    if (inReserve && !(servesPeers && tryTake(pendingInReserve, ConnectionLimiter.PEER_RESERVE))) {
      return false;
    }
    FirstByte first = new FirstByte(context, connection, servesPeers, inReserve);
    if (!inReserve) {
      synchronized (silent) {
        silent.add(first);
      }
    }
    channel.pipeline().addLast(first);
    return true;
  }

  /**
   * Takes over the place of an idle connection. A handshake that has begun never gives way, or none
   * would complete while thousands of clients reconnect.
   */
  private boolean replaceSilent() {
    FirstByte oldest;
    synchronized (silent) {
      oldest = silent.isEmpty() ? null : silent.iterator().next();
      if (oldest == null
          || Ticker.SYSTEM.nanos() - oldest.acceptedNanos < ConnectionTable.IDLE_MIN.toNanos()) {
        return false;
      }
      silent.remove(oldest);
      oldest.wasReplaced = true;
    }
    oldest.connection.evict(Cause.HANDSHAKES, false);
    return true;
  }

  private static boolean tryTake(AtomicInteger places, int max) {
    return places.getAndUpdate(taken -> Math.min(max, taken + 1)) < max;
  }

  /** A search is enough, because a wrong answer only selects the wrong queue. */
  private static boolean offersPeerProtocol(ByteBuf hello) {
    int length = Math.min(hello.readableBytes(), HELLO_BYTES);
    String name = PeerChannels.PEER_PROTOCOL;
    return hello
        .toString(hello.readerIndex(), length, StandardCharsets.ISO_8859_1)
        .contains("h2" + (char) name.length() + name);
  }

  @Override
  public void close() {
    threads.shutdownNow();
    peerThreads.shutdownNow();
  }

  /** Netty buffers all input while a task waits. A client sends almost none before the reply. */
  private static final class QueuedSslHandler extends SslHandler {
    private static final int MAX_EARLY_BYTES = 16 << 10;

    private final HandshakeQueue.Handshake tasks;
    private long earlyBytes;

    QueuedSslHandler(SSLEngine engine, HandshakeQueue.Handshake tasks, Runnable onTask) {
      super(
          engine,
          task -> {
            onTask.run();
            tasks.execute(task);
          });
      this.tasks = tasks;
    }

    @Override
    public void channelRead(ChannelHandlerContext handler, Object message) throws Exception {
      if (tasks.isWaiting() && message instanceof ByteBuf bytes) {
        earlyBytes += bytes.readableBytes();
        if (earlyBytes > MAX_EARLY_BYTES) {
          bytes.release();
          log.atInfo()
              .addKeyValue("from", handler.channel().remoteAddress())
              .addKeyValue("limitBytes", MAX_EARLY_BYTES)
              .log("closing a connection that sent too much data before its TLS handshake");
          ChannelFuture unused = handler.close();
          return;
        }
      }
      super.channelRead(handler, message);
    }
  }

  /** Waits for the client's first byte. */
  private final class FirstByte extends ChannelInboundHandlerAdapter {
    private final ServerTls context;
    private final Connection connection;
    private final boolean servesPeers;

    /** Whether it is beyond the limit of handshakes, where only a peer may stay. */
    private final boolean inReserve;

    private final long acceptedNanos = Ticker.SYSTEM.nanos();

    /** Whether another connection has taken its place. Guarded by {@link #silent}. */
    private boolean wasReplaced;

    private boolean hasHello;
    private @Nullable QueuedSslHandler handshake;
    private @Nullable ScheduledFuture<?> deadline;

    FirstByte(ServerTls context, Connection connection, boolean servesPeers, boolean inReserve) {
      this.servesPeers = servesPeers;
      this.inReserve = inReserve;
      this.context = context;
      this.connection = connection;
    }

    @Override
    public void channelActive(ChannelHandlerContext handler) {
      deadline =
          handler
              .executor()
              .schedule(
                  () -> {
                    ChannelFuture unused = handler.close();
                  },
                  HANDSHAKE.toMillis(),
                  TimeUnit.MILLISECONDS);
      if (inReserve) {
        ScheduledFuture<?> unused =
            connection.schedule(
                () -> refuseUnlessBegun(handler.channel()), ConnectionLimiter.PROBATION.toMillis());
      }
      handler.fireChannelActive();
    }

    private void refuseUnlessBegun(Channel channel) {
      if (handshake == null && connection.isEncrypted() && channel.isOpen()) {
        connection.report(Cause.HANDSHAKES);
        ChannelFuture unused = channel.close();
      }
    }

    /** Netty's first task for a handshake follows the complete ClientHello. */
    private void onTask() {
      if (!hasHello) {
        hasHello = true;
        connection.handshakeBegan();
        synchronized (silent) {
          silent.remove(this);
        }
      }
    }

    @Override
    public void channelRead(ChannelHandlerContext handler, Object message) {
      if (handshake != null || !(message instanceof ByteBuf bytes) || !bytes.isReadable()) {
        handler.fireChannelRead(message);
        return;
      }
      if (bytes.getUnsignedByte(bytes.readerIndex()) != HANDSHAKE_RECORD) {
        // In mode OFF, only a listener that is configured for TLS has certificates.
        connection.plaintext(!tls.allowsPlaintext(context));
        handler.pipeline().remove(this);
        handler.fireChannelRead(message);
        return;
      }
      boolean isPeer = servesPeers && offersPeerProtocol(bytes);
      if (inReserve && !isPeer) {
        bytes.release();
        refuseUnlessBegun(handler.channel());
        return;
      }
      QueuedSslHandler begun =
          new QueuedSslHandler(
              context.serverEngine("h2", "http/1.1"),
              (isPeer ? peerQueue : queue).newHandshake(),
              this::onTask);
      begun.setHandshakeTimeoutMillis(HANDSHAKE.toMillis());
      handshake = begun;
      handler.pipeline().addBefore(handler.name(), "tls", begun);
      handler.pipeline().fireChannelRead(message);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext handler, Object event) {
      SslHandler own = handshake;
      if (event instanceof SslHandshakeCompletionEvent ended && own != null) {
        if (ended.isSuccess()) {
          context
              .peer(own.engine().getSession())
              .filter(peer -> tls.identifiesCallers(context))
              .ifPresent(peer -> identified(handler.channel(), peer));
          ConnectionTrust.monitor(handler.channel(), context, own.engine());
          handler.pipeline().remove(this);
        } else if (!connection.isEvicted()) {
          failed(handler.channel(), ended.cause());
        }
      }
      handler.fireUserEventTriggered(event);
    }

    private void identified(Channel channel, Peer peer) {
      connection.identified(caller(peer), peer::mayBe, peer.expires());
      if (peer.node().isEmpty()) {
        closeAt(channel, peer.expires());
      }
    }

    private void failed(Channel channel, Throwable why) {
      refused.increment();
      LingeringClose.install(channel);
      log.atInfo()
          .addKeyValue("from", channel.remoteAddress())
          .addKeyValue(
              "why",
              CertificateProblem.behind(why)
                  .map(Throwable::getMessage)
                  // A connection that is closed has no message.
                  .orElseGet(() -> Objects.requireNonNullElse(why.getMessage(), "it was closed")))
          .log("TLS handshake failed");
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext handler) {
      synchronized (silent) {
        silent.remove(this);
        if (!wasReplaced) {
          (inReserve ? pendingInReserve : pending).decrementAndGet();
        }
      }
      if (hasHello) {
        connection.handshakeEnded();
      }
      // Tasks can follow, such as those of a key update.
      hasHello = true;
      if (handshake != null) {
        handshake.tasks.end();
      }
      ScheduledFuture<?> running = deadline;
      if (running != null) {
        running.cancel(false);
      }
    }
  }

  /**
   * Closes a client's connection when its certificate expires; the client reconnects with its next
   * certificate. {@link ConnectionTrust} closes those of peers a little later.
   */
  private static void closeAt(Channel channel, Instant expiry) {
    ScheduledFuture<?> end =
        channel
            .eventLoop()
            .schedule(
                () -> {
                  ChannelFuture unused = channel.close();
                },
                Math.max(0, Duration.between(Instant.now(), expiry).toMillis()),
                TimeUnit.MILLISECONDS);
    ChannelFuture unused = channel.closeFuture().addListener(closed -> end.cancel(false));
  }

  /** The caller that the certificate of {@code peer} identifies. */
  private Caller caller(Peer peer) {
    Kind kind = peer.node().isPresent() ? Kind.NODE : Kind.CLIENT;
    return new Caller(tls.callerName(peer), kind, peer.fingerprint())
        .withPublicKey(peer.keyFingerprint());
  }
}
