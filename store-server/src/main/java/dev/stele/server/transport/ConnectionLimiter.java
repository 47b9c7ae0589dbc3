// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.proto.v1.ConnectedClient;
import dev.stele.server.common.DroppedConnections;
import dev.stele.server.common.DroppedConnections.Cause;
import dev.stele.server.common.NodeTls;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.Ticker;
import dev.stele.server.transport.ConnectionTable.Admission;
import dev.stele.tls.ServerTls;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Accepts connections within {@code api.max-connections} and the memory budget. {@link
 * ConnectionTable} decides which of them stay.
 */
public final class ConnectionLimiter {
  /** The pipeline, codecs and header tables of an idle connection. */
  private static final int CONNECTION_BYTES = 8 << 10;

  /** The engine, session and keys of TLS. */
  private static final int TLS_BYTES = 6 << 10;

  /** Handshakes beyond their limit, for other nodes only. */
  public static final int PEER_RESERVE = 64;

  /** A connection beyond the limit must get a place within this time after its handshake. */
  public static final Duration PROBATION = Duration.ofSeconds(2);

  /** The grace period for a connection's calls before it is aborted. */
  static final Duration CLOSE_GRACE = Duration.ofSeconds(5);

  /**
   * Some clients reconnect as soon as they are evicted, and would evict each other as fast as the
   * CPU allows. So a full node pauses after this many connections, and the kernel queues the rest.
   */
  private static final int CONTESTED_BATCH = 16;

  private static final Duration CONTESTED_PAUSE = Duration.ofMillis(16);

  private final String nodeId;
  final int maxConnections;
  private final ScheduledExecutorService timer;
  final TlsAcceptor tls;
  final MemoryBudget budget;
  final ConnectionTable table;
  private final DroppedConnections dropped;
  private final Counter refused;
  final AtomicInteger plaintext = new AtomicInteger();
  private final AtomicLong numbers = new AtomicLong();
  private volatile Runnable onInput = () -> {};
  private volatile BooleanSupplier hasAdmins = () -> false;

  /** The connections of all listeners. */
  private final Set<Connection> everyOne = ConcurrentHashMap.newKeySet();

  /**
   * @param tls how connections are encrypted; a quarter of them at most may be in the handshake
   */
  public ConnectionLimiter(
      String nodeId,
      int maxConnections,
      MemoryBudget budget,
      NodeTls tls,
      ScheduledExecutorService timer,
      MeterRegistry meters) {
    this.nodeId = nodeId;
    this.maxConnections = maxConnections;
    this.timer = timer;
    this.budget = budget;
    this.tls = new TlsAcceptor(tls, Math.max(1, maxConnections / 4), meters);
    table = new ConnectionTable(maxConnections, Ticker.SYSTEM);
    dropped = new DroppedConnections(meters, Ticker.SYSTEM);
    refused =
        Counter.builder("stele.rejected")
            .description("Requests that were rejected or dropped")
            .tag("reason", "TOO_MANY_CONNECTIONS")
            .register(meters);
    Gauge.builder("stele.api.connections", table, ConnectionTable::open)
        .description("Open API connections")
        .register(meters);
    Gauge.builder("stele.api.plaintext.connections", plaintext, AtomicInteger::get)
        .description("Open API connections without TLS")
        .register(meters);
  }

  /** Runs {@code listener}, which must not block, whenever a connection receives data. */
  public void onInput(Runnable listener) {
    onInput = listener;
  }

  /**
   * Without admins, a full node refuses a client on accept wherever no peer calls. An etcd client
   * then uses its other endpoints, whereas it would keep sending calls on a probationary
   * connection.
   *
   * @param mayExist must not block
   */
  public void admins(BooleanSupplier mayExist) {
    hasAdmins = mayExist;
  }

  /**
   * The first handler of a listening channel.
   *
   * @param protocol its name in the list of clients
   * @param certificates empty without TLS
   * @param servesPeers whether other nodes call there
   */
  public ChannelHandler acceptor(
      String protocol, Optional<? extends ServerTls> certificates, boolean servesPeers) {
    return acceptor(protocol, certificates, servesPeers, false);
  }

  /** The same for a listener that is {@linkplain Connection#isExemptFromTls exempt from TLS}. */
  public ChannelHandler plaintextAcceptor(String protocol) {
    return acceptor(protocol, Optional.empty(), false, true);
  }

  private ChannelHandler acceptor(
      String protocol,
      Optional<? extends ServerTls> certificates,
      boolean servesPeers,
      boolean isExempt) {
    return new ChannelInboundHandlerAdapter() {
      private int contested;

      @Override
      public void channelRead(ChannelHandlerContext context, Object message) {
        Channel channel = (Channel) message;
        Connection connection = new Connection(nextOrigin(), channel, ConnectionLimiter.this);
        if (isExempt) {
          connection.exemptFromTls();
        }
        Admission admission =
            connection.admit(
                CONNECTION_BYTES + (certificates.isPresent() ? TLS_BYTES : 0),
                servesPeers,
                triesClients());
        if (admission == Admission.REFUSED) {
          refuse(channel, connection, Cause.FULL);
        } else if (tls.accept(channel, connection, certificates.orElse(null), servesPeers)) {
          connection.stats().protocol(protocol);
          accept(channel, connection);
          connection.limitProbation();
          context.fireChannelRead(channel);
        } else {
          refuse(channel, connection, Cause.HANDSHAKES);
        }
        if (admission == Admission.CONTESTED && ++contested % CONTESTED_BATCH == 0) {
          pause(context.channel());
        }
      }
    };
  }

  /**
   * Whether a full node lets new clients show an identity. Not while handshakes are backed up:
   * evicted clients would return faster than they are served, whereas refused ones back off.
   */
  private boolean triesClients() {
    return hasAdmins.getAsBoolean() && !tls.isBackedUp();
  }

  private void pause(Channel listener) {
    listener.config().setAutoRead(false);
    after(CONTESTED_PAUSE, () -> listener.config().setAutoRead(true));
  }

  private static void refuse(Channel channel, Connection connection, Cause cause) {
    connection.report(cause);
    connection.closed();
    channel.unsafe().closeForcibly();
  }

  private void accept(Channel channel, Connection connection) {
    everyOne.add(connection);
    channel.attr(Connection.OF_CHANNEL).set(connection);
    ChannelFuture unused =
        channel
            .closeFuture()
            .addListener(closed -> {
              everyOne.remove(connection);
              connection.closed();
            });
    channel.pipeline().addLast(new Traffic(connection));
  }

  void after(Duration delay, Runnable task) {
    try {
      ScheduledFuture<?> unused = timer.schedule(task, delay.toMillis(), TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      // The listener is closing, and its connections with it.
    }
  }

  void report(Cause cause, @Nullable SocketAddress from) {
    dropped.report(cause, from);
    if (cause == Cause.HANDSHAKES) {
      tls.refused.increment();
    } else if (cause != Cause.SHARE) {
      // A call beyond a share is counted as LIMIT_REACHED.
      refused.increment();
    }
  }

  private Origin nextOrigin() {
    return new Origin(nodeId + "/" + numbers.incrementAndGet());
  }

  /** Visits the open connections. */
  public void forEach(Consumer<Connection> visitor) {
    everyOne.forEach(visitor);
  }

  /** The bytes that each caller holds, by its identity or else by the name of its connection. */
  public Map<String, Long> memoryByCaller() {
    return budget.usageByCaller();
  }

  /** Describes each open connection that is not from another node. */
  public void forEachClient(Map<String, Long> memory, Consumer<ConnectedClient> visitor) {
    for (Connection each : everyOne) {
      if (!each.isOfNode() && each.address() instanceof InetSocketAddress from) {
        visitor.accept(
            each.stats()
                .read(each.client().caller().name(), Ticker.SYSTEM.nanos())
                .setNode(nodeId)
                .setMemoryBytes(memory.getOrDefault(each.client().origin().name(), 0L))
                .setHost(from.getAddress().getHostAddress())
                .build());
      }
    }
  }

  /** Advances the window of the clients' call rates. */
  public void markCalls() {
    long now = Ticker.SYSTEM.nanos();
    everyOne.forEach(each -> each.stats().mark(now));
  }

  public int open() {
    return table.open();
  }

  /** The handshake threads, for other computation that unauthenticated callers can trigger. */
  public Executor cryptography() {
    return tls.threads();
  }

  /** Ends the threads of handshakes. */
  public void close() {
    tls.close();
  }

  /** Counts the decrypted bytes of a connection, and stops reading from a slow reader. */
  private final class Traffic extends ChannelDuplexHandler {
    private final Connection connection;

    Traffic(Connection connection) {
      this.connection = connection;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
      connection.registered();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      if (message instanceof ByteBuf bytes) {
        connection.stats().received(bytes.readableBytes());
        onInput.run();
      }
      context.fireChannelRead(message);
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
      if (message instanceof ByteBuf bytes) {
        connection.stats().sent(bytes.readableBytes());
      }
      ChannelFuture unused = context.write(message, promise);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
      connection.readOrNot(context.channel());
      context.fireChannelWritabilityChanged();
    }
  }
}
