// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.request.Failure;
import dev.stele.server.transport.Connection;
import io.grpc.Metadata;
import io.grpc.Status;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** The metrics of unary and pipelined calls. Thread-safe. */
public final class CallTimes {
  private final MeterRegistry meters;

  /**
   * By method and outcome. Avoids looking up a timer by its tags, which costs more than recording.
   * Bounded by the numbers of methods and reasons.
   */
  private final Map<String, Map<String, Timer>> timers = new ConcurrentHashMap<>();

  private final Map<String, Counter> rejected = new ConcurrentHashMap<>();

  private final Counter cutWatches;

  public CallTimes(MeterRegistry meters) {
    this.meters = meters;
    cutWatches =
        Counter.builder("stele.watch.cut")
            .description("Watch streams closed because the client stopped reading")
            .register(meters);
  }

  public void watchCut() {
    cutWatches.increment();
  }

  /**
   * Records the time of a call.
   *
   * @param method the full name of the method
   * @param outcome the reason of a refusal, or the gRPC status
   */
  public void ended(String method, String outcome, long nanos) {
    Map<String, Timer> byOutcome = timers.computeIfAbsent(method, any -> new ConcurrentHashMap<>());
    Timer timer = byOutcome.get(outcome);
    if (timer == null) {
      timer =
          Timer.builder("stele.api.requests")
              .description("Request latency, including any wait that the caller asked for")
              .tags("method", method, "outcome", outcome)
              .register(meters);
      byOutcome.put(outcome, timer);
    }
    timer.record(nanos, TimeUnit.NANOSECONDS);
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

  /** Counts a call if it was refused. Returns the reason of a refusal, or else the gRPC status. */
  String outcome(Status status, Metadata trailers, Connection connection) {
    if (Failure.REPLACED.message().equals(status.getDescription())) {
      // Routine for every waiter, so it must not look like a failed write.
      return "REPLACED";
    }
    String reason = trailers.get(StatusMapping.REASON);
    if (reason != null) {
      refused(reason);
    }
    if (isRefusal(status.getCode())) {
      connection.stats().rejected();
    }
    return reason == null ? status.getCode().name() : reason;
  }

  /**
   * Whether the listener refused the call by its own rules. A client can cause any number of such
   * refusals. A refusal that depends on the stored facts does not count.
   */
  private static boolean isRefusal(Status.Code code) {
    return code == Status.Code.RESOURCE_EXHAUSTED
        || code == Status.Code.INVALID_ARGUMENT
        || code == Status.Code.UNAUTHENTICATED
        || code == Status.Code.PERMISSION_DENIED;
  }
}
