// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.error.ForbiddenException;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One endpoint: its connection, its pipeline, and whether the client avoids it because it failed
 * lately. Thread-safe.
 */
public final class EndpointConnection {
  /**
   * After its first failure an endpoint is avoided for this long, and twice as long after each
   * further one.
   */
  static final long BACKOFF_BASE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** The longest time for which an endpoint is avoided. */
  static final long BACKOFF_CAP_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** A connection that serves nothing for this long is replaced. */
  public static final long RECONNECT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final int MAX_DOUBLINGS = 7;

  /** Consecutive reconnects back off, so that an outage causes no storm of handshakes. */
  private static final int MAX_RECONNECT_DOUBLINGS = 2;

  /** A busy connection records its progress only this often, to keep shared writes rare. */
  private static final long COARSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** A waiting call occupies an HTTP/2 stream, and proxies allow as few as 100 per connection. */
  private static final int WAITS_PER_CONNECTION = 64;

  /** The last of these connections takes any number of waiting calls. */
  private static final int MAX_OVERFLOW_CONNECTIONS = 16;

  private final String address;
  private final ChannelFactory factory;
  private final Scheduler scheduler;
  private final AtomicInteger failures = new AtomicInteger();
  private volatile long backsOffUntilNanos;
  private volatile @Nullable Open open;

  private final AtomicInteger waits = new AtomicInteger();

  /** Carries the waiting calls for which this connection has no capacity. */
  private volatile @Nullable EndpointConnection overflow;

  private volatile boolean closed;

  /** When the connection was opened, or last served a call. */
  private volatile long usefulNanos;

  private volatile long roundTripNanos;

  private volatile boolean wrong;
  private volatile boolean failing;
  private long failingSinceNanos;
  private volatile int reconnects;

  /**
   * The connection and its pipeline, created on the first call.
   *
   * @param identity the credentials that the connection uses
   * @param earlier the previous connection, whose last calls may still be in flight
   */
  private record Open(
      ManagedChannel channel,
      CallPipeline together,
      StallDetector stalls,
      NodeProbe probe,
      int identity,
      @Nullable Open earlier) {}

  EndpointConnection(String address, ChannelFactory factory, Scheduler scheduler) {
    this.address = address;
    this.factory = factory;
    this.scheduler = scheduler;
    this.backsOffUntilNanos = scheduler.nanoTime();
    this.usefulNanos = backsOffUntilNanos;
    factory.expect(address);
  }

  /** {@code host:port}. */
  public String address() {
    return address;
  }

  /** A number that changes when the client's certificate or access token changes. */
  int identity() {
    return factory.identity();
  }

  /**
   * Whether a node refused credentials that the client has replaced since. The files are read again
   * first: operators deny the old certificate right after they have written the new one.
   *
   * @param identity with which the call was made
   */
  boolean hasReplaced(int identity, CallFailure failure) {
    if (!(failure.exception() instanceof ForbiddenException)) {
      return false;
    }
    factory.reloadCredentials();
    return factory.identity() != identity;
  }

  /** Loads the transport and creates the channel, without connecting. */
  void prepare() {
    open();
  }

  /** Starts to connect, unless there is a connection. */
  public void connectNow() {
    ManagedChannel channel = open().channel;
    if (channel.getState(true) == ConnectivityState.IDLE) {
      usefulNanos = scheduler.nanoTime();
    }
  }

  /** Whether a connection is being established. */
  public boolean isConnecting() {
    return open().channel.getState(false) == ConnectivityState.CONNECTING;
  }

  /** Whether a call can be sent without connecting first. */
  public boolean isConnected() {
    return open().channel.getState(false) == ConnectivityState.READY;
  }

  /** The last measured round trip, or the time that connecting took; 0 if unknown. */
  public long roundTripNanos() {
    return roundTripNanos;
  }

  public void measuredRoundTrip(long nanos) {
    roundTripNanos = nanos;
  }

  /**
   * Makes a gRPC call. It fails at once if the endpoint cannot be reached. While one of its
   * messages is arriving slowly, the calls that queue behind it do not stall.
   */
  public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
    Open there = open();
    return newCall(there.channel, method, options.withStreamTracerFactory(there.stalls));
  }

  private <Q, A> ClientCall<Q, A> newCall(
      ManagedChannel channel, MethodDescriptor<Q, A> method, CallOptions options) {
    ConnectivityState state = channel.getState(false);
    if (state == ConnectivityState.IDLE) {
      usefulNanos = scheduler.nanoTime();
    } else if (state == ConnectivityState.TRANSIENT_FAILURE && failures.get() > 0) {
      // gRPC itself would wait up to two minutes before it connects again. Our retry policy has
      // decided that it is time. The channels of NettyChannels go idle instead.
      channel.resetConnectBackoff();
    }
    return channel.newCall(method, options);
  }

  /**
   * Sends a call: together with others if its method allows it, otherwise alone.
   *
   * @param stallNanos the time without progress until {@link OutgoingCall#stalled}
   */
  public <Q, A> void send(OutgoingCall<Q, A> call, long timeoutNanos, long stallNanos) {
    call.sentBy = this;
    call.identity = factory.identity();
    Open there = open();
    call.pipeline = call.codec == null ? null : there.together;
    if (stallNanos < timeoutNanos && call.isProbed()) {
      there.probe.add(call, stallNanos);
    } else if (stallNanos < timeoutNanos) {
      there.stalls.add(call, stallNanos);
    }
    if (call.codec != null) {
      there.together.send(call, scheduler.nanoTime() + timeoutNanos);
    } else {
      EndpointConnection carrier = call.waits() ? reserveWait(MAX_OVERFLOW_CONNECTIONS) : this;
      call.cancelSingle = carrier.new SingleCall<>(call).start(timeoutNanos);
    }
    // Set this last: sending on a cancelled gRPC call throws. The code that cancels a request
    // checks again after this.
    call.started = true;
  }

  private EndpointConnection reserveWait(int overflowsLeft) {
    if (waits.incrementAndGet() <= WAITS_PER_CONNECTION || overflowsLeft == 0) {
      return this;
    }
    waits.decrementAndGet();
    return overflow().reserveWait(overflowsLeft - 1);
  }

  private synchronized EndpointConnection overflow() {
    EndpointConnection next = overflow;
    if (next == null) {
      next = new EndpointConnection(address, factory, scheduler);
      overflow = next;
      if (closed) {
        next.closed = true;
      }
    }
    return next;
  }

  /** Cancels a call. Does nothing before the call is sent. */
  public void cancel(OutgoingCall<?, ?> call) {
    if (!call.started) {
      return;
    }
    Runnable single = call.cancelSingle;
    CallPipeline pipeline = call.pipeline;
    if (single != null) {
      single.run();
    } else if (pipeline != null) {
      pipeline.cancel(call);
    }
  }

  /** The endpoint answered. */
  public void succeeded() {
    // Read first, so that the common case does not write to memory that all threads share.
    if (failures.get() != 0) {
      failures.set(0);
      wrong = false;
    }
  }

  /** The connection served a call that needs a leader. */
  public void served(long nowNanos) {
    if (failing || reconnects != 0 || nowNanos - usefulNanos >= COARSE_NANOS) {
      usefulNanos = nowNanos;
      failing = false;
      reconnects = 0;
    }
  }

  /**
   * Called when the node was unresponsive or had no leader. If that persists, later calls use a new
   * connection: this one may be dead, and behind a load balancer or a DNS name the next may reach
   * another node. Calls in flight continue on the old connection.
   *
   * @param sinceNanos when the failed call started waiting
   * @param limitNanos how long the connection may go without serving a call
   */
  public void unserved(long sinceNanos, long limitNanos) {
    Open there = open;
    if (there != null && isDueForReconnect(there.channel.getState(false), sinceNanos, limitNanos)) {
      rest();
    }
  }

  /** Closes the connection once its calls have ended. The next call opens a new one. */
  void rest() {
    Open there = open;
    if (there != null) {
      forEachChannel(ManagedChannel::enterIdle);
      there.together.rotate();
    }
  }

  private void forEachChannel(Consumer<ManagedChannel> action) {
    for (EndpointConnection each = this; each != null; each = each.overflow) {
      for (Open there = each.open; there != null; there = there.earlier) {
        action.accept(there.channel);
      }
    }
  }

  private synchronized boolean isDueForReconnect(
      ConnectivityState state, long sinceNanos, long limitNanos) {
    if (!failing) {
      failing = true;
      failingSinceNanos = sinceNanos;
    }
    long now = scheduler.nanoTime();
    long idleNanos = now - usefulNanos;
    int doublings = Math.min(reconnects, MAX_RECONNECT_DOUBLINGS);
    boolean due =
        switch (state) {
          case READY -> Math.min(idleNanos, now - failingSinceNanos) >= limitNanos << doublings;
          // gRPC waits indefinitely for a peer that accepts the connection and then says nothing.
          case CONNECTING -> idleNanos >= factory.connectTimeoutNanos() << doublings;
          default -> false;
        };
    if (due) {
      reconnects = doublings + 1;
      usefulNanos = now;
    }
    return due;
  }

  /** The endpoint did not answer or cannot serve. Calls that fail together count as one failure. */
  public synchronized void failed(long nowNanos) {
    if (isBackingOff(nowNanos)) {
      return;
    }
    int before = failures.getAndIncrement();
    long backoffNanos =
        Math.min(BACKOFF_CAP_NANOS, BACKOFF_BASE_NANOS << Math.min(before, MAX_DOUBLINGS));
    backsOffUntilNanos = nowNanos + backoffNanos;
  }

  /** The endpoint is unlikely to recover soon: avoids it for the longest time. */
  public synchronized void failedLastingly(long nowNanos) {
    failures.incrementAndGet();
    backsOffUntilNanos = nowNanos + BACKOFF_CAP_NANOS;
  }

  /** The node here is of another history. Returns whether that is news. */
  synchronized boolean wrong(long nowNanos) {
    boolean isNew = !wrong;
    wrong = true;
    failedLastingly(nowNanos);
    return isNew;
  }

  /** Whether a node of another history has answered here in the last seconds. */
  boolean isWrong(long nowNanos) {
    return wrong && isBackingOff(nowNanos);
  }

  /** Whether the last attempt here failed. */
  boolean hasFailed() {
    return failures.get() != 0;
  }

  boolean isBackingOff(long nowNanos) {
    return failures.get() != 0 && backsOffUntilNanos - nowNanos > 0;
  }

  long backsOffForNanos(long nowNanos) {
    return failures.get() == 0 ? 0 : Math.max(0, backsOffUntilNanos - nowNanos);
  }

  private Open open() {
    Open there = open;
    if (there == null || isOutdated(there)) {
      there = connect();
      if (closed) {
        there.channel.shutdownNow();
      }
    }
    return there;
  }

  private boolean isOutdated(Open there) {
    return there.identity != factory.identity();
  }

  private synchronized Open connect() {
    Open there = open;
    if (there == null || isOutdated(there)) {
      int identity = factory.identity();
      BoundChannel connection = factory.open(address);
      ManagedChannel channel = connection.channel();
      TransportThread loop = connection.loop();
      Open before = there == null ? null : retired(there);
      StallDetector stalls = new StallDetector(loop, scheduler);
      NodeProbe probe = new NodeProbe(this, loop, scheduler);
      there = new Open(channel, pipeline(channel, loop, stalls), stalls, probe, identity, before);
      open = there;
    }
    return there;
  }

  /**
   * Accepts no new calls. Calls in flight finish normally, unless the next connection is retired
   * too.
   */
  private static Open retired(Open there) {
    if (there.earlier != null) {
      there.earlier.channel.shutdownNow();
    }
    there.together.finish();
    there.channel.shutdown();
    return new Open(there.channel, there.together, there.stalls, there.probe, there.identity, null);
  }

  private CallPipeline pipeline(
      ManagedChannel channel, TransportThread loop, StallDetector stalls) {
    CallOptions options = CallOptions.DEFAULT.withStreamTracerFactory(stalls);
    return new CallPipeline(
        () -> newCall(channel, PipelineGrpc.getExchangeMethod(), options),
        loop,
        scheduler,
        stalls::progressed);
  }

  /** Ends all calls and starts to close the connection. */
  void shutdown() {
    for (EndpointConnection each = this; each != null; each = each.overflow) {
      each.closed = true;
    }
    forEachChannel(ManagedChannel::shutdownNow);
  }

  /** Waits until the connection is closed. */
  void awaitTermination(long timeoutNanos) throws InterruptedException {
    List<ManagedChannel> channels = new ArrayList<>();
    forEachChannel(channels::add);
    for (ManagedChannel channel : channels) {
      channel.awaitTermination(timeoutNanos, TimeUnit.NANOSECONDS);
    }
  }

  @Override
  public String toString() {
    return address;
  }

  /** Carries one request in a gRPC call of its own. gRPC calls the methods one at a time. */
  private final class SingleCall<Q, A> extends ClientCall.Listener<A> {
    private static final Metadata.Key<String> HAS_LEADER =
        Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);

    private static final Metadata.Key<String> ORDER =
        Metadata.Key.of("stele-order", Metadata.ASCII_STRING_MARSHALLER);

    private final OutgoingCall<Q, A> call;
    private volatile boolean sent;
    private @Nullable A answer;

    SingleCall(OutgoingCall<Q, A> call) {
      this.call = call;
    }

    /** Returns the action that cancels the call. */
    Runnable start(long timeoutNanos) {
      Open there = open();
      CallOptions options =
          CallOptions.DEFAULT
              .withDeadlineAfter(timeoutNanos, TimeUnit.NANOSECONDS)
              .withStreamTracerFactory(there.stalls);
      if (call.changes) {
        options = options.withStreamTracerFactory(new SentTracerFactory());
      }
      ClientCall<Q, A> created = newCall(there.channel, call.method, options);
      if (call.waits() && there.channel.getState(false) != ConnectivityState.READY) {
        // A paused node accepts a connection and says nothing, and not every wait is hedged.
        scheduler.schedule(
            2 * factory.connectTimeoutNanos(),
            () -> there.together.onLoop(() -> cancelUnlessSent(created)));
      }
      // From another thread, each step of the call would wake the event loop.
      there.together.onLoop(() -> send(created));
      return () -> there.together.onLoop(() -> created.cancel("cancelled by the caller", null));
    }

    private void cancelUnlessSent(ClientCall<Q, A> created) {
      if (!sent) {
        created.cancel("timed out connecting", null);
      }
    }

    private void send(ClientCall<Q, A> created) {
      try {
        Metadata headers = new Metadata();
        if (call.waits()) {
          // A node without a leader would otherwise hold the call for its whole wait.
          headers.put(HAS_LEADER, "true");
        }
        if (!call.orderTag().isEmpty()) {
          headers.put(ORDER, call.orderTag());
        }
        created.start(this, headers);
        created.request(2);
        created.sendMessage(call.request);
        created.halfClose();
      } catch (RuntimeException | Error e) {
        call.threw(e);
      }
    }

    @Override
    public void onMessage(A received) {
      answer = received;
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      if (call.waits()) {
        waits.decrementAndGet();
      }
      try {
        A received = answer;
        if (status.isOk() && received != null) {
          call.succeed(ResponseHeader.getDefaultInstance(), received);
        } else {
          Status failure =
              status.isOk()
                  ? Status.INTERNAL.withDescription("the call succeeded without a response")
                  : status;
          call.ended(failure, trailers, sent);
        }
      } catch (RuntimeException | Error e) {
        call.threw(e);
      }
    }

    /**
     * Finds out whether the request may have left this process. It has not before a transport has
     * made a stream for it, and after the call has ended no transport makes one.
     */
    private final class SentTracerFactory extends ClientStreamTracer.Factory {
      @Override
      public ClientStreamTracer newClientStreamTracer(
          ClientStreamTracer.StreamInfo info, Metadata headers) {
        return new ClientStreamTracer() {
          @Override
          public void streamCreated(Attributes transportAttributes, Metadata sentHeaders) {
            sent = true;
          }
        };
      }
    }
  }
}
