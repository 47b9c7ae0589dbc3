// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

import dev.stele.server.common.NodeTls;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.wire.call.Call.Source;
import io.grpc.Attributes;
import io.grpc.Grpc;
import io.grpc.ServerTransportFilter;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandler;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInboundHandlerAdapter;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.SocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number of connections, and closes others before they cost anything. Beyond the limit,
 * {@link #PEER_RESERVE} connections are kept for other nodes. Such a connection is closed if no
 * node proves its identity on it within {@link #PROBATION}.
 */
@ChannelHandler.Sharable
public final class ConnectionLimiter extends ChannelInboundHandlerAdapter {
  /** Connections beyond the limit, for other nodes only. */
  public static final int PEER_RESERVE = 64;

  /** Time that a connection beyond the limit has until a node must have called on it. */
  public static final Duration PROBATION = Duration.ofSeconds(2);

  /** Time for the calls of a connection to end before it is cut. */
  static final Duration CLOSE_GRACE = Duration.ofSeconds(5);

  private final String nodeId;
  private final int maxConnections;
  private final ScheduledExecutorService timer;
  private final TlsAcceptor tls;
  private final Counter refused;
  private final AtomicInteger open = new AtomicInteger();
  private final AtomicInteger plaintext = new AtomicInteger();
  private final AtomicLong numbers = new AtomicLong();
  private final Map<SocketAddress, Connection> connections = new ConcurrentHashMap<>();

  /** The number of connections of each caller, if there are permissions. */
  private final Map<String, Integer> byCaller = new HashMap<>();

  /**
   * @param tls how connections are encrypted; a quarter of them at most may be in the handshake
   */
  public ConnectionLimiter(
      String nodeId,
      int maxConnections,
      NodeTls tls,
      ScheduledExecutorService timer,
      MeterRegistry meters) {
    this.nodeId = nodeId;
    this.maxConnections = maxConnections;
    this.timer = timer;
    this.tls = new TlsAcceptor(tls, Math.max(1, maxConnections / 4), meters);
    refused =
        Counter.builder("stele.rejected")
            .description("Requests that were rejected or dropped")
            .tag("reason", "TOO_MANY_CONNECTIONS")
            .register(meters);
    Gauge.builder("stele.api.connections", open, AtomicInteger::get)
        .description("Open API connections")
        .register(meters);
    Gauge.builder("stele.api.plaintext.connections", plaintext, AtomicInteger::get)
        .description("Open API connections without TLS")
        .register(meters);
  }

  /** A listening channel has accepted a connection, which is the message. */
  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    Channel channel = (Channel) message;
    int count = open.incrementAndGet();
    if (count > maxConnections + PEER_RESERVE) {
      refused.increment();
      refuse(channel);
      return;
    }
    Connection connection = new Connection(nextOrigin(), channel, count > maxConnections, this);
    if (!tls.accept(channel, connection)) {
      refuse(channel);
      return;
    }
    accept(channel, connection);
    context.fireChannelRead(channel);
  }

  private void refuse(Channel channel) {
    open.decrementAndGet();
    channel.unsafe().closeForcibly();
  }

  private void accept(Channel channel, Connection connection) {
    SocketAddress from = channel.remoteAddress();
    if (from != null) {
      connections.put(from, connection);
    }
    ChannelFuture unused =
        channel
            .closeFuture()
            .addListener(
                closed -> {
                  open.decrementAndGet();
                  connection.closed();
                  if (from != null) {
                    connections.remove(from, connection);
                  }
                });
    channel.pipeline().addLast(new SlowReaders(connection));
    if (connection.onProbation()) {
      endProbation(connection);
    }
  }

  private void endProbation(Connection connection) {
    try {
      ScheduledFuture<?> unused =
          timer.schedule(
              () -> {
                if (connection.onProbation()) {
                  refused.increment();
                  connection.closeIfOnProbation();
                }
              },
              PROBATION.toMillis(),
              TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      // The listener is closing, and its connections with it.
      connection.closeIfOnProbation();
    }
  }

  private Origin nextOrigin() {
    return new Origin(nodeId + "/" + numbers.incrementAndGet());
  }

  /** Gives each call its connection. */
  public ServerTransportFilter transportFilter() {
    return new ServerTransportFilter() {
      @Override
      public Attributes transportReady(Attributes attributes) {
        SocketAddress from = attributes.get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR);
        Connection known = from == null ? null : connections.get(from);
        // If it is closed already, its last calls get a connection of nobody.
        Connection connection =
            known == null
                ? new Connection(nextOrigin(), null, false, ConnectionLimiter.this)
                : known;
        return attributes.toBuilder().set(Connection.KEY, connection).build();
      }
    };
  }

  /** Visits the open connections. */
  void forEach(Consumer<Connection> visitor) {
    connections.values().forEach(visitor);
  }

  public int open() {
    return open.get();
  }

  /** The threads of handshakes, for what else strangers make this node compute. */
  public Executor cryptography() {
    return tls.threads();
  }

  /** Ends the threads of handshakes. */
  public void close() {
    tls.close();
  }

  private static final class SlowReaders extends ChannelInboundHandlerAdapter {
    private final Connection connection;

    SlowReaders(Connection connection) {
      this.connection = connection;
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
      connection.readOrNot(context.channel());
      context.fireChannelWritabilityChanged();
    }
  }

  /** One connection to the listener. Thread-safe. */
  public static final class Connection {
    /** In the attributes of every call. */
    static final Attributes.Key<Connection> KEY = Attributes.Key.create("stele-connection");

    private final ConnectionLimiter all;
    private final RequestQuota.Share share = new RequestQuota.Share();
    private final @Nullable Channel channel;
    private final RefusalThrottle refusals = new RefusalThrottle();
    private volatile Source client;
    private volatile Optional<String> node = Optional.empty();
    private volatile long expiresAtMillis = Long.MAX_VALUE;
    private volatile boolean plaintext;
    private volatile boolean lacksTls;
    private volatile boolean onProbation;
    private volatile boolean ofNode;

    /** The caller that it counts for. Null before the first call, and after the last. */
    private volatile @Nullable String caller;

    /** Used only on the channel's event loop, like the next field. */
    private boolean paused;

    private long owedNanos;

    private final AtomicBoolean closing = new AtomicBoolean();

    /**
     * @param onProbation whether only a node may use it
     */
    Connection(
        Origin origin, @Nullable Channel channel, boolean onProbation, ConnectionLimiter all) {
      this.all = all;
      this.client = new Source(Optional.empty(), false, origin, Caller.ANONYMOUS);
      this.channel = channel;
      this.onProbation = onProbation;
    }

    /** The source of its calls, unless a node proves its identity. */
    public Source client() {
      return client;
    }

    /** The caller has shown its certificate, and is the node {@code id} if there is one. */
    void identified(Caller caller, Optional<String> id, Instant expires) {
      client = new Source(Optional.empty(), false, client.origin(), caller);
      node = id;
      // Nodes keep their streams: without them the cluster would stop at that moment.
      expiresAtMillis = id.isEmpty() ? expires.toEpochMilli() : Long.MAX_VALUE;
    }

    /** When the client's certificate expires, since 1970; {@link Long#MAX_VALUE} for never. */
    long expiresAtMillis() {
      return expiresAtMillis;
    }

    @Nullable SocketAddress address() {
      return channel == null ? null : channel.remoteAddress();
    }

    /** Sends GOAWAY, and cuts the connection if its calls last beyond {@link #CLOSE_GRACE}. */
    void close() {
      if (channel == null || !closing.compareAndSet(false, true)) {
        return;
      }
      ChannelFuture unused = channel.close();
      ScheduledFuture<?> cut = schedule(() -> cut(channel), CLOSE_GRACE.toMillis());
      if (cut != null) {
        unused = channel.closeFuture().addListener(closed -> cut.cancel(false));
      }
    }

    /** Bypasses gRPC's handler, which would wait for all streams. */
    private static void cut(Channel own) {
      own.unsafe().close(own.voidPromise());
    }

    /**
     * Whether the caller may be the node {@code id}, as far as its certificate says. Without one it
     * may, unless all connections need TLS.
     */
    boolean mayBe(String id) {
      boolean told = all.tls.required() || client.caller().kind() != Kind.ANONYMOUS;
      return !told || node.equals(Optional.of(id));
    }

    /** The caller uses no TLS. */
    void plaintext() {
      lacksTls = all.tls.required();
      plaintext = true;
      all.plaintext.incrementAndGet();
    }

    /** Whether it counts for the caller {@code name}. */
    boolean isOf(String name) {
      return name.equals(caller);
    }

    /**
     * Counts it for the caller {@code name}, until it is closed or another one calls on it.
     *
     * @param objection is asked with the number of the caller's other connections. If it has one,
     *     nothing changes
     */
    Optional<String> claim(String name, IntFunction<Optional<String>> objection) {
      synchronized (all.byCaller) {
        Optional<String> why = objection.apply(all.byCaller.getOrDefault(name, 0));
        if (why.isEmpty()) {
          countFor(name);
        }
        return why;
      }
    }

    private void countFor(@Nullable String next) {
      synchronized (all.byCaller) {
        if (caller != null) {
          all.byCaller.computeIfPresent(caller, (name, has) -> has == 1 ? null : has - 1);
        }
        boolean isOpen = channel != null && channel.isOpen();
        caller = isOpen ? next : null;
        if (caller != null) {
          all.byCaller.merge(caller, 1, Integer::sum);
        }
      }
    }

    private void closed() {
      countFor(null);
      if (plaintext) {
        all.plaintext.decrementAndGet();
      }
    }

    boolean isEncrypted() {
      return !plaintext;
    }

    /** Whether it must not be used, because it is not encrypted. */
    boolean lacksTls() {
      return lacksTls;
    }

    RequestQuota.Share share() {
      return share;
    }

    boolean onProbation() {
      return onProbation;
    }

    /** A node has proved its identity on it. */
    void proved() {
      if (!ofNode) {
        ofNode = true;
      }
      if (onProbation) {
        onProbation = false;
      }
    }

    /**
     * Runs {@code task} on the event loop of the connection, or at once if that has stopped. The
     * task must not block.
     */
    public void execute(Runnable task) {
      if (channel == null || channel.eventLoop().isShuttingDown()) {
        task.run();
        return;
      }
      try {
        channel.eventLoop().execute(task);
      } catch (RejectedExecutionException e) {
        // The event loop has just stopped.
        task.run();
      }
    }

    /** Runs {@code task} on the event loop later. Null if that has stopped. */
    @Nullable ScheduledFuture<?> schedule(Runnable task, long delayMillis) {
      return channel == null || channel.eventLoop().isShuttingDown()
          ? null
          : channel.eventLoop().schedule(task, delayMillis, TimeUnit.MILLISECONDS);
    }

    /**
     * Counts a refused call. If a client gets many refusals, its connection is not read for a
     * moment, so that its calls wait at its own side.
     */
    public void refused(long nowNanos) {
      if (ofNode || channel == null) {
        return;
      }
      Duration pause = refusals.one(nowNanos);
      if (!pause.isZero() && !channel.eventLoop().isShuttingDown()) {
        channel.eventLoop().execute(() -> pause(channel, pause));
      }
    }

    /** Runs on the event loop. Calls that were read before the pause may make it longer. */
    private void pause(Channel own, Duration time) {
      owedNanos = Math.max(owedNanos, time.toNanos());
      if (!paused) {
        paused = true;
        readOrNot(own);
        stayPaused(own);
      }
    }

    private void stayPaused(Channel own) {
      long nanos = owedNanos;
      ScheduledFuture<?> unused =
          own.eventLoop()
              .schedule(
                  () -> {
                    owedNanos -= nanos;
                    if (owedNanos > 0) {
                      stayPaused(own);
                    } else {
                      paused = false;
                      readOrNot(own);
                    }
                  },
                  nanos,
                  TimeUnit.NANOSECONDS);
    }

    /**
     * Stops reading while the other side does not take what is written, because answers would pile
     * up in memory. Runs on the event loop.
     */
    void readOrNot(Channel own) {
      own.config().setAutoRead(own.isWritable() && !paused);
    }

    /** Closes it if no node has proved its identity on it. */
    void closeIfOnProbation() {
      if (onProbation && channel != null) {
        ChannelFuture unused = channel.close();
      }
    }

    /** The connection of the call with these attributes. */
    public static Connection of(Attributes transport) {
      Connection known = transport.get(KEY);
      if (known == null) {
        throw new IllegalStateException("the call's connection was not accepted here");
      }
      return known;
    }
  }

  /**
   * Decides when a connection gets so many refusals that it is read more slowly. A refusal costs
   * little, but a client that repeats its calls at once can cause any number of them, and the calls
   * of all others wait meanwhile. It is a token bucket with one token for each refusal.
   * Thread-safe.
   */
  static final class RefusalThrottle {
    /** Refusals in a row without a pause. */
    static final int BURST = 200;

    /** Refusals a second without a pause, in the long run. */
    static final int PER_SECOND = 100;

    /** The longest pause. It is shorter than any sensible keepalive timeout. */
    static final Duration LONGEST_PAUSE = Duration.ofSeconds(1);

    private static final double NANOS_PER_TOKEN = 1e9 / PER_SECOND;

    private double tokens = BURST;
    private long lastNanos;
    private boolean began;

    /** Counts a refusal, and returns how long the connection should not be read. */
    synchronized Duration one(long nowNanos) {
      if (began) {
        tokens = Math.min(BURST, tokens + (nowNanos - lastNanos) / NANOS_PER_TOKEN);
      }
      began = true;
      lastNanos = nowNanos;
      tokens -= 1;
      if (tokens >= 0) {
        return Duration.ZERO;
      }
      long nanos = (long) (-tokens * NANOS_PER_TOKEN);
      if (nanos > LONGEST_PAUSE.toNanos()) {
        // Refusals beyond the longest pause are forgotten.
        tokens = -LONGEST_PAUSE.toNanos() / NANOS_PER_TOKEN;
        return LONGEST_PAUSE;
      }
      return Duration.ofNanos(nanos);
    }
  }
}
