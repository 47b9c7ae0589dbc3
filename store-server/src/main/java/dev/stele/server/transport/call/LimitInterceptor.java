// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Source;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.RequestLimits;
import dev.stele.server.transport.RequestQuota;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Refuses calls as OVERLOADED when there is no room for them. It decides when the headers arrive,
 * and goes on counting while the request arrives.
 *
 * <p>The nodes' own calls are never refused. They are few and small, and all reads wait for those
 * that confirm the leader. Calls that other nodes forward have a quota of their own, because they
 * were counted there already.
 */
public final class LimitInterceptor implements ServerInterceptor {
  private final RequestQuota clients;
  private final RequestQuota forwarded;
  private final Ticker ticker;
  private final Set<CallTracer> unanswered = ConcurrentHashMap.newKeySet();

  public LimitInterceptor(RequestLimits limits, Ticker ticker, MeterRegistry meters) {
    this.clients = new RequestQuota(limits.maxCalls(), limits.requestBytes(), true);
    this.forwarded = new RequestQuota(limits.maxCalls(), limits.requestBytes(), false);
    this.ticker = ticker;
    Gauge.builder("stele.api.calls", this, LimitInterceptor::calls)
        .description("Requests in flight, including forwarded ones")
        .register(meters);
    Gauge.builder("stele.api.request.bytes", this, LimitInterceptor::bytes)
        .description("Size of the requests in flight")
        .baseUnit("bytes")
        .register(meters);
  }

  /** Gives each call its tracer, before any interceptor sees the call. */
  public static ServerStreamTracer.Factory tracers() {
    return new ServerStreamTracer.Factory() {
      @Override
      public ServerStreamTracer newServerStreamTracer(String method, Metadata headers) {
        return new CallTracer();
      }
    };
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    Source source = CallRuntime.SOURCE.get();
    Connection connection = Connection.of(call.getAttributes());
    CallTracer tracer = CallTracer.KEY.get();
    tracer.setConnection(
        connection,
        call.getMethodDescriptor().getType() == MethodDescriptor.MethodType.BIDI_STREAMING);
    if (source.peer().isPresent()) {
      connection.proved();
    } else {
      connection.stats().caller(source.caller().name());
    }
    if (source.peer().isPresent() && !source.forwarded()) {
      return next.startCall(call, headers);
    }
    RequestQuota quota = source.forwarded() ? forwarded : clients;
    if (connection.onProbation()) {
      refuse(call, quota, "this node has reached its connection limit (api.max-connections)");
      return new ServerCall.Listener<>() {};
    }
    Guarded<Q> guarded = new Guarded<>();
    boolean begun =
        tracer.begin(
            quota,
            connection.share(),
            () -> overrun(call, quota, guarded, tracer),
            () -> unanswered.remove(tracer));
    if (!begun) {
      refuse(call, quota, "this node has too many calls in flight: retry with backoff");
      return new ServerCall.Listener<>() {};
    }
    unanswered.add(tracer);
    guarded.next = next.startCall(call, headers);
    return guarded;
  }

  private <Q> void overrun(
      ServerCall<Q, ?> call, RequestQuota quota, Guarded<Q> guarded, CallTracer tracer) {
    guarded.refused = true;
    MethodDescriptor.MethodType type = call.getMethodDescriptor().getType();
    if (type.clientSendsOneMessage() || !type.serverSendsOneMessage()) {
      // Another thread may be sending on the stream, so only gRPC itself can end it.
      tracer.cut("too many request bytes in flight");
      return;
    }
    refuse(call, quota, "this node has too many request bytes in flight: retry with backoff");
  }

  private void refuse(ServerCall<?, ?> call, RequestQuota quota, String message) {
    Failure failure =
        Failure.of(Reason.OVERLOADED, message).retryAfter(quota.refuse(ticker.nanos()));
    call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
  }

  /** Ends the calls whose callers are too slow. To be called regularly. */
  public void sweep() {
    long now = ticker.nanos();
    unanswered.forEach(tracer -> tracer.expire(now));
  }

  /** Unanswered calls, including forwarded ones. */
  public int calls() {
    return clients.calls() + forwarded.calls();
  }

  /** Bytes of their requests. */
  public long bytes() {
    return clients.bytes() + forwarded.bytes();
  }

  /** Drops the messages that still arrive after the call was refused. */
  private static final class Guarded<Q> extends ServerCall.Listener<Q> {
    private ServerCall.@Nullable Listener<Q> next;
    private boolean refused;

    @Override
    public void onMessage(Q message) {
      if (next != null && !refused) {
        next.onMessage(message);
      }
    }

    @Override
    public void onHalfClose() {
      if (next != null && !refused) {
        next.onHalfClose();
      }
    }

    @Override
    public void onCancel() {
      if (next != null) {
        next.onCancel();
      }
    }

    @Override
    public void onComplete() {
      if (next != null) {
        next.onComplete();
      }
    }

    @Override
    public void onReady() {
      if (next != null) {
        next.onReady();
      }
    }
  }

  /**
   * Counts what one call takes: its place among the unanswered calls, and the bytes of its request.
   * gRPC tells it of every byte that arrives, long before the request is complete, and of the end,
   * when the caller has also taken the response.
   *
   * <p>Thread-safe; gRPC calls it on the call's event loop.
   */
  static final class CallTracer extends ServerStreamTracer {
    /** Set for every call before anything else. */
    public static final Context.Key<CallTracer> KEY = Context.key("stele-call-tracer");

    private Context.@Nullable CancellableContext context;
    private @Nullable RequestQuota quota;
    private RequestQuota.@Nullable Share share;
    private Runnable onOverrun = () -> {};
    private Runnable onEnd = () -> {};
    private @Nullable Connection connection;
    private boolean mayBorrow;
    private long held;
    private long borrowed;
    private boolean ended;
    private volatile long expiresNanos;
    private volatile boolean expires;

    @Override
    public synchronized Context filterContext(Context outer) {
      Context.CancellableContext inner = outer.withValue(KEY, this).withCancellation();
      context = inner;
      return inner;
    }

    /**
     * Notes the connection of the call.
     *
     * @param isStream whether the call carries requests of many callers. Such a call may take more
     *     bytes than there is room for, up to {@link RequestQuota#LOAN_BYTES} for all streams of
     *     the connection
     */
    synchronized void setConnection(Connection own, boolean isStream) {
      connection = own;
      mayBorrow = isStream;
    }

    synchronized Connection connection() {
      if (connection == null) {
        throw new IllegalStateException("the call's connection was not noted");
      }
      return connection;
    }

    /** The room that the connection has for calls inside of this stream. */
    synchronized StreamQuota streamQuota() {
      return quota == null || share == null ? StreamQuota.UNBOUNDED : new StreamQuota(quota, share);
    }

    /**
     * Begins to count the call. Returns false if the quota has no place for it.
     *
     * @param overrun runs when the request becomes longer than there is room for, at most once
     * @param end runs when the call has ended
     */
    synchronized boolean begin(
        RequestQuota from, RequestQuota.Share sharing, Runnable overrun, Runnable end) {
      if (ended || !from.begin(sharing)) {
        return false;
      }
      quota = from;
      share = sharing;
      onOverrun = overrun;
      onEnd = end;
      return true;
    }

    @Override
    public void inboundWireSize(long bytes) {
      hold(bytes);
    }

    /** Counts {@code bytes} more. If there is no room, reports the overrun and returns false. */
    boolean hold(long bytes) {
      Runnable report;
      synchronized (this) {
        if (quota == null || ended) {
          return true;
        }
        if (quota.take(held, bytes)) {
          held += bytes;
          return true;
        }
        if (mayBorrow && share != null && quota.borrow(share, bytes)) {
          borrowed += bytes;
          return true;
        }
        report = onOverrun;
        onOverrun = () -> {};
      }
      report.run();
      return false;
    }

    /** Bytes of its request that are counted. */
    synchronized long held() {
      return held + borrowed;
    }

    /**
     * Gives the bytes of a stream's last request back, because it was dealt with. Bytes of the next
     * request that have arrived by then are not counted; gRPC's flow control bounds them.
     */
    synchronized void giveBack() {
      if (quota != null && share != null && !ended) {
        giveBack(quota, share);
      }
    }

    private void giveBack(RequestQuota from, RequestQuota.Share sharing) {
      from.giveBack(held);
      from.repay(sharing, borrowed);
      held = 0;
      borrowed = 0;
    }

    /** Sets the time by which the call must have made progress, on the node's ticker. */
    void expireAt(long nanos) {
      expiresNanos = nanos;
      expires = true;
    }

    /** The call may last as long as it likes. */
    void expireNever() {
      expires = false;
    }

    /** Ends the call if its time is over. */
    void expire(long nowNanos) {
      if (expires && nowNanos - expiresNanos >= 0) {
        cut("the client took too long to send its request or to read the response");
      }
    }

    /** Ends the call without an answer. */
    void cut(String why) {
      Context.CancellableContext cancellable;
      synchronized (this) {
        cancellable = context;
      }
      if (cancellable != null) {
        // This cause makes gRPC reset the stream.
        cancellable.cancel(new TimeoutException(why));
      }
    }

    @Override
    public void streamClosed(Status status) {
      Context.CancellableContext cancellable;
      synchronized (this) {
        if (ended) {
          return;
        }
        ended = true;
        cancellable = context;
        if (quota != null && share != null) {
          giveBack(quota, share);
          quota.end(share);
        }
      }
      onEnd.run();
      if (cancellable != null) {
        cancellable.cancel(null);
      }
    }
  }
}
