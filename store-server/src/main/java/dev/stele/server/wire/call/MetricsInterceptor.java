// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

import dev.stele.server.port.Ticker;
import dev.stele.server.wire.call.ConnectionLimiter.Connection;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Measures the time of calls by method and outcome, and counts refusals by reason. */
public final class MetricsInterceptor implements ServerInterceptor {
  private final CallTimes times;
  private final Ticker ticker;

  public MetricsInterceptor(CallTimes times, Ticker ticker) {
    this.times = times;
    this.ticker = ticker;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    String method = call.getMethodDescriptor().getFullMethodName();
    // The time of a stream does not show how fast anything in it was answered.
    boolean isTimed = call.getMethodDescriptor().getType() != MethodType.BIDI_STREAMING;
    long beganNanos = ticker.nanos();
    AtomicBoolean counted = new AtomicBoolean();
    ServerCall<Q, R> timed =
        new SimpleForwardingServerCall<>(call) {
          @Override
          public void close(Status status, Metadata trailers) {
            if (counted.compareAndSet(false, true)) {
              String reason = trailers.get(StatusMapping.REASON);
              if (reason != null) {
                times.refused(reason);
              }
              if (isTimed) {
                String outcome = reason == null ? status.getCode().name() : reason;
                times.ended(method, outcome, ticker.nanos() - beganNanos);
              }
            }
            if (CallTimes.isRefusal(status.getCode())) {
              Connection.of(getAttributes()).refused(ticker.nanos());
            }
            super.close(status, trailers);
          }
        };
    return new SimpleForwardingServerCallListener<>(next.startCall(timed, headers)) {
      @Override
      public void onCancel() {
        if (counted.compareAndSet(false, true) && isTimed) {
          times.ended(method, Status.Code.CANCELLED.name(), ticker.nanos() - beganNanos);
        }
        super.onCancel();
      }
    };
  }

  /** The metrics of unary and pipelined calls. Thread-safe. */
  public static final class CallTimes {
    private final MeterRegistry meters;

    /**
     * Saves the search for a timer by its tags, which costs more than its use. Bounded by the
     * numbers of methods and reasons.
     */
    private final Map<Series, Timer> timers = new ConcurrentHashMap<>();

    private final Map<String, Counter> rejected = new ConcurrentHashMap<>();

    public CallTimes(MeterRegistry meters) {
      this.meters = meters;
    }

    private record Series(String method, String outcome) {}

    /**
     * Records the time of a call.
     *
     * @param method the full name of the method
     * @param outcome the reason of a refusal, or the gRPC status
     */
    public void ended(String method, String outcome, long nanos) {
      timers
          .computeIfAbsent(
              new Series(method, outcome),
              series ->
                  Timer.builder("stele.api.requests")
                      .description("Request latency, including any wait that the caller asked for")
                      .tags("method", series.method(), "outcome", series.outcome())
                      .register(meters))
          .record(nanos, TimeUnit.NANOSECONDS);
    }

    /** Counts a refusal. */
    public void refused(String reason) {
      rejected
          .computeIfAbsent(
              reason,
              key ->
                  Counter.builder("stele.rejected")
                      .description("Requests that were rejected or dropped")
                      .tag("reason", key)
                      .register(meters))
          .increment();
    }

    /**
     * Whether the listener refused the call by its own rules. A client can cause any number of such
     * refusals. A refusal that depends on the stored facts does not count.
     */
    public static boolean isRefusal(Status.Code code) {
      return code == Status.Code.RESOURCE_EXHAUSTED
          || code == Status.Code.INVALID_ARGUMENT
          || code == Status.Code.UNAUTHENTICATED
          || code == Status.Code.PERMISSION_DENIED;
    }
  }
}
