// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Counts the calls of the etcd listener as etcd's gRPC middleware does. It runs outside of {@link
 * EtcdErrors}, and so sees the codes that clients get.
 */
final class EtcdCallMetrics implements ServerInterceptor {
  private static final Set<String> WRITES =
      Set.of("Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke");

  /** These wait for other clients by design, which would set off the latency alert. */
  private static final Set<String> UNTIMED = Set.of("Lock", "Campaign");

  private static final Set<String> UNDECIDED =
      Set.of(Reason.OUTCOME_UNKNOWN.name(), Reason.NO_QUORUM.name());

  private final MeterRegistry meters;
  private final Ticker ticker;
  private final Counter failedWrites;

  /** A method has series only after its first call. */
  private final Map<String, Series> byMethod = new ConcurrentHashMap<>();

  EtcdCallMetrics(MeterRegistry meters, Ticker ticker) {
    this.meters = meters;
    this.ticker = ticker;
    failedWrites =
        Counter.builder("etcd.server.proposals.failed")
            .description("Writes of etcd clients that timed out or found no quorum")
            .register(meters);
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    MethodDescriptor<Q, R> method = call.getMethodDescriptor();
    Series series =
        byMethod.computeIfAbsent(method.getFullMethodName(), name -> new Series(method));
    series.started.increment();
    long beganNanos = ticker.nanos();
    AtomicBoolean isCounted = new AtomicBoolean();
    ServerCall<Q, R> counted =
        new SimpleForwardingServerCall<>(call) {
          @Override
          public void close(Status status, Metadata trailers) {
            if (isCounted.compareAndSet(false, true)) {
              series.ended(status.getCode(), trailers.get(StatusMapping.REASON), beganNanos);
            }
            super.close(status, trailers);
          }
        };
    return new SimpleForwardingServerCallListener<>(next.startCall(counted, headers)) {
      @Override
      public void onCancel() {
        if (isCounted.compareAndSet(false, true)) {
          series.ended(Status.Code.CANCELLED, null, beganNanos);
        }
        super.onCancel();
      }
    };
  }

  /** The name of a code in Go's gRPC. */
  private static String label(Status.Code code) {
    return switch (code) {
      case OK -> "OK";
      case CANCELLED -> "Canceled";
      default ->
          Stream.of(code.name().split("_", -1))
              .map(word -> word.charAt(0) + word.substring(1).toLowerCase(Locale.ROOT))
              .collect(Collectors.joining());
    };
  }

  private final class Series {
    private final Tags tags;
    private final boolean isWrite;
    private final Counter started;
    private final @Nullable Timer latency;
    private final Map<Status.Code, Counter> handled = new ConcurrentHashMap<>();

    Series(MethodDescriptor<?, ?> method) {
      String name = String.valueOf(method.getBareMethodName());
      // ServiceBuilder declares unary methods as client streams, of which etcd has none.
      String type =
          switch (method.getType()) {
            case BIDI_STREAMING -> "bidi_stream";
            case SERVER_STREAMING -> "server_stream";
            default -> "unary";
          };
      tags =
          Tags.of(
              "grpc_type",
              type,
              "grpc_service",
              String.valueOf(method.getServiceName()),
              "grpc_method",
              name);
      isWrite = WRITES.contains(name);
      started =
          Counter.builder("grpc.server.started")
              .description("etcd calls that began")
              .tags(tags)
              .register(meters);
      latency =
          type.equals("unary") && !UNTIMED.contains(name)
              ? Timer.builder("grpc.server.handling")
                  .description("Latency of etcd calls")
                  .tags(tags)
                  .register(meters)
              : null;
      // Dashboards subtract the handled streams from the started ones, and need both series.
      handled(Status.Code.OK);
    }

    private Counter handled(Status.Code code) {
      return handled.computeIfAbsent(
          code,
          any ->
              Counter.builder("grpc.server.handled")
                  .description("etcd calls that ended")
                  .tags(tags)
                  .tag("grpc_code", label(code))
                  .register(meters));
    }

    void ended(Status.Code code, @Nullable String reason, long beganNanos) {
      handled(code).increment();
      if (latency != null) {
        latency.record(ticker.nanos() - beganNanos, TimeUnit.NANOSECONDS);
      }
      if (isWrite && reason != null && UNDECIDED.contains(reason)) {
        failedWrites.increment();
      }
    }
  }
}
