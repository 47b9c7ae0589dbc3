// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.Request;
import dev.stele.server.request.Source;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Computes the deadlines of calls. */
public final class Deadlines {
  /** The timeout if the caller sets none. */
  public static final Duration DEFAULT = Duration.ofSeconds(5);

  /** The maximum timeout of a call. */
  public static final Duration MAX = Duration.ofSeconds(60);

  /**
   * Time reserved for the response to reach the caller, capped at a tenth of the call's timeout. If
   * the response came too late, the caller would not know the outcome.
   */
  public static final Duration WAY_BACK_MAX = Duration.ofMillis(100);

  private static final int WAY_BACK_PART = 10;

  /** Replaces {@link #DEFAULT} on a listener with {@link #unlessSet}. */
  private static final Context.Key<Duration> WAIT = Context.key("stele-default-wait");

  private Deadlines() {}

  /**
   * The time by which a call must be answered, on the same ticker as {@code nowNanos}.
   *
   * @param callerNanos time until the caller's deadline
   */
  public static long endNanos(long nowNanos, OptionalLong callerNanos) {
    return nowNanos + Math.min(ownNanos(callerNanos), MAX.toNanos());
  }

  /** The deadline of the gRPC call in this thread's context. */
  public static long ofThisCall(Ticker ticker) {
    Deadline deadline = Context.current().getDeadline();
    Duration wait = WAIT.get();
    if (deadline == null && wait != null) {
      return ticker.nanos() + wait.toNanos();
    }
    return endNanos(
        ticker.nanos(),
        deadline == null
            ? OptionalLong.empty()
            : OptionalLong.of(deadline.timeRemaining(TimeUnit.NANOSECONDS)));
  }

  /**
   * The deadline of the current gRPC call. If the caller set none, the default is extended by the
   * time that the call may wait.
   */
  static long ofThisCall(Ticker ticker, LongSupplier waitMillis) {
    if (Context.current().getDeadline() != null) {
      return ofThisCall(ticker);
    }
    long millis = waitMillis.getAsLong();
    long most = MAX.minus(DEFAULT).toMillis();
    return ticker.nanos()
        + DEFAULT.plusMillis(millis < 0 || millis > most ? most : millis).toNanos();
  }

  /** Creates a call with the deadlines of the gRPC call in this thread's context. */
  public static Call call(Source source, Request request, Ticker ticker, LongSupplier waitMillis) {
    Duration wait = WAIT.get();
    return wait == null || Context.current().getDeadline() != null
        ? new Call(source, request, ofThisCall(ticker, waitMillis), ticker)
        : new Call(source, request, ofThisCall(ticker), ticker).withExtraReadTime(MAX.minus(wait));
  }

  /**
   * Gives calls without a deadline {@code wait} for writes and quorum checks, and {@link #MAX} for
   * reading.
   */
  public static ServerInterceptor unlessSet(Duration wait) {
    return new ServerInterceptor() {
      @Override
      public <Q, R> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        return Contexts.interceptCall(Context.current().withValue(WAIT, wait), call, headers, next);
      }
    };
  }

  private static long ownNanos(OptionalLong callerNanos) {
    if (callerNanos.isEmpty()) {
      return DEFAULT.toNanos();
    }
    long givenNanos = callerNanos.getAsLong();
    return givenNanos - Math.min(givenNanos / WAY_BACK_PART, WAY_BACK_MAX.toNanos());
  }
}
