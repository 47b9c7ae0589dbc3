// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.port.Ticker;
import dev.stele.server.transport.ClientStats;
import dev.stele.server.transport.Connection;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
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
    // The duration of a stream says nothing about the latency of its requests.
    boolean isStream = call.getMethodDescriptor().getType() == MethodType.BIDI_STREAMING;
    // A batch times each of its writes.
    boolean isTimed = !isStream && !headers.containsKey(Credentials.BATCH);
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
              Connection.of(getAttributes()).stats().rejected();
            }
            super.close(status, trailers);
          }
        };
    ClientStats stats = Connection.of(call.getAttributes()).stats();
    stats.called(1);

    ServerCall.Listener<Q> listener = next.startCall(timed, headers);
    // Stele's and etcd's services have the same name.
    boolean isWatch = isStream && method.endsWith(".Watch/Watch");
    return new SimpleForwardingServerCallListener<>(isWatch ? watch(listener, stats) : listener) {
      @Override
      public void onCancel() {
        if (counted.compareAndSet(false, true) && isTimed) {
          times.ended(method, Status.Code.CANCELLED.name(), ticker.nanos() - beganNanos);
        }
        super.onCancel();
      }
    };
  }

  private static <Q> ServerCall.Listener<Q> watch(ServerCall.Listener<Q> next, ClientStats stats) {
    stats.watchStreams(1);
    return new SimpleForwardingServerCallListener<>(next) {
      @Override
      public void onCancel() {
        stats.watchStreams(-1);
        super.onCancel();
      }

      @Override
      public void onComplete() {
        stats.watchStreams(-1);
        super.onComplete();
      }
    };
  }
}
