// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.tls.TlsContext;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends each unary request on a thread of its own over a blocking socket, which the next request
 * reuses. That costs more than a request over {@link NettyChannels}, and far less than loading
 * Netty.
 */
public final class SocketChannels implements ChannelFactory {
  /** What connections speak inside of TLS. */
  private static final String HTTP_2 = "h2";

  /** An unused connection is closed after this time at the latest. */
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final Duration connectTimeout;
  private final Optional<TlsContext> tls;
  private final Optional<TokenSource> token;
  private final String threadName;
  private final Scheduler scheduler;
  private final Runnable beforeCall;

  /**
   * Starts no thread yet.
   *
   * @param tls certificates; empty for connections in plaintext
   * @param token shown over encrypted connections only
   * @param threadName of the thread of each request
   * @param scheduler ends requests whose time is over
   * @param beforeCall runs before each request is sent, on the thread of its caller
   */
  public SocketChannels(
      Duration connectTimeout,
      Optional<TlsContext> tls,
      Optional<TokenSource> token,
      String threadName,
      Scheduler scheduler,
      Runnable beforeCall) {
    this.connectTimeout = connectTimeout;
    this.tls = tls;
    this.token = tls.isEmpty() ? Optional.empty() : token;
    this.threadName = threadName;
    this.scheduler = scheduler;
    this.beforeCall = beforeCall;
  }

  @Override
  public BoundChannel open(String endpoint) {
    return new BoundChannel(new SocketChannel(endpoint), null);
  }

  @Override
  public int identity() {
    return token.isEmpty() ? 0 : token.get().number();
  }

  @Override
  public boolean isPipelined() {
    return false;
  }

  /** Whether the JVM's settings name an HTTP proxy for this endpoint, which only Netty can use. */
  static boolean isProxied(String endpoint) {
    ProxySelector selector = ProxySelector.getDefault();
    // gRPC asks for this scheme too, with or without TLS.
    return selector != null
        && selector.select(URI.create("https://" + endpoint)).stream()
            .anyMatch(proxy -> proxy.type() != Proxy.Type.DIRECT);
  }

  static void close(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      // No call uses it any more.
    }
  }

  /**
   * A connection to a node.
   *
   * @param socket below TLS, so that closing it never blocks
   */
  record Connection(Socket socket, Http2Connection http) {}

  /** One endpoint, and the calls that are under way there. Thread-safe. */
  final class SocketChannel extends ManagedChannel {
    private final String endpoint;
    private final Set<SocketCall<?, ?>> calls = ConcurrentHashMap.newKeySet();
    private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();
    private volatile boolean closed;

    SocketChannel(String endpoint) {
      this.endpoint = endpoint;
    }

    String host() {
      return endpoint.substring(0, endpoint.lastIndexOf(':'));
    }

    int port() {
      return Integer.parseInt(endpoint.substring(endpoint.lastIndexOf(':') + 1));
    }

    boolean isEncrypted() {
      return tls.isPresent();
    }

    /** Starts TLS, if this client uses it, and HTTP/2. */
    Connection start(Socket connected) throws IOException {
      Duration time = NettyChannels.KEEPALIVE_TIME;
      Duration timeout = NettyChannels.KEEPALIVE_TIMEOUT;
      connected.setSoTimeout((int) time.plus(timeout).toMillis());
      Socket open =
          tls.isEmpty() ? connected : tls.get().secured(connected, host(), port(), HTTP_2);
      return new Connection(
          connected, new Http2Connection(open, NettyChannels.MAX_ANSWER_BYTES, time, timeout));
    }

    @Nullable Connection takeIdle() {
      return idle.pollFirst();
    }

    /** Keeps a connection for the next call. */
    void keep(Connection connection) {
      idle.addFirst(connection);
      if (closed) {
        closeIfIdle(connection);
      } else {
        scheduler.schedule(IDLE_NANOS, () -> closeIfIdle(connection));
      }
    }

    private void closeIfIdle(Connection connection) {
      if (idle.remove(connection)) {
        close(connection.socket());
      }
    }

    int connectTimeoutMillis() {
      return (int) Math.max(1, connectTimeout.toMillis());
    }

    String threadName() {
      return threadName;
    }

    /** Whether this call may begin; then it ends when its time is over. */
    boolean begins(SocketCall<?, ?> call, CallOptions options) {
      beforeCall.run();
      calls.add(call);
      Deadline deadline = options.getDeadline();
      if (deadline != null) {
        scheduler.schedule(
            deadline.timeRemaining(TimeUnit.NANOSECONDS), () -> call.end(Status.DEADLINE_EXCEEDED));
      }
      return !closed;
    }

    void ended(SocketCall<?, ?> call) {
      calls.remove(call);
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
      Channel nameless = new NamelessChannel(this);
      return token.isEmpty()
          ? nameless.newCall(method, options)
          : token.get().interceptCall(method, options, nameless);
    }

    @Override
    public String authority() {
      return endpoint;
    }

    /** Each call connects if it has to, whatever became of earlier ones. */
    @Override
    public ConnectivityState getState(boolean requestConnection) {
      return closed ? ConnectivityState.SHUTDOWN : ConnectivityState.IDLE;
    }

    @Override
    public ManagedChannel shutdown() {
      closed = true;
      idle.forEach(this::closeIfIdle);
      return this;
    }

    @Override
    public ManagedChannel shutdownNow() {
      shutdown();
      for (SocketCall<?, ?> call : List.copyOf(calls)) {
        call.end(Status.UNAVAILABLE.withDescription("the client is closed"));
      }
      return this;
    }

    @Override
    public boolean isShutdown() {
      return closed;
    }

    @Override
    public boolean isTerminated() {
      return closed && calls.isEmpty();
    }

    /** Calls end at once, so there is nothing to wait for. */
    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
      return isTerminated();
    }
  }

  /** Makes calls without a token. */
  private static final class NamelessChannel extends Channel {
    private final SocketChannel channel;

    NamelessChannel(SocketChannel channel) {
      this.channel = channel;
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
      return new SocketCall<>(channel, method, options);
    }

    @Override
    public String authority() {
      return channel.authority();
    }
  }
}
