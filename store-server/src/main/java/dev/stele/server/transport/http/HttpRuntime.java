// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.CallTimes;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;

/** What the HTTP listeners of a node share, with the limits that only they need. Thread-safe. */
public final class HttpRuntime {
  /** Larger messages are converted to and from JSON off the event loop. */
  static final int INLINE_JSON_BYTES = 16 << 10;

  final ApiSettings settings;
  final Ticker ticker;
  private final Function<Throwable, Failure> unexpected;
  private final CallTimes times;
  private final Executor readers;

  /** Open HTTP/2 streams, including those that are no calls and so pass no other limit. */
  final AtomicInteger streams = new AtomicInteger();

  /** Request bytes that have arrived before their call asked for them. */
  final AtomicLong unrequestedBytes = new AtomicLong();

  /** Bytes of the responses that were assembled from pieces for JSON, and not yet sent. */
  final AtomicLong assembledBytes = new AtomicLong();

  /**
   * @param readers convert large messages
   */
  public HttpRuntime(ApiSettings settings, CallRuntime calls, CallTimes times, Executor readers) {
    this(settings, calls.ticker(), calls::unexpected, times, readers);
  }

  /** For a listener outside of a node. {@code unexpected} reports an exception of a handler. */
  public HttpRuntime(
      ApiSettings settings,
      Ticker ticker,
      Function<Throwable, Failure> unexpected,
      CallTimes times,
      Executor readers) {
    this.settings = settings;
    this.ticker = ticker;
    this.unexpected = unexpected;
    this.times = times;
    this.readers = readers;
  }

  /**
   * Runs {@code conversion} of a message of {@code bytes}: at once if that is small.
   *
   * @throws RejectedExecutionException if the readers' queue is full
   */
  <T> CompletableFuture<T> convert(int bytes, Supplier<T> conversion) {
    return CompletableFuture.supplyAsync(
        conversion, bytes > INLINE_JSON_BYTES ? readers : Runnable::run);
  }

  /** The failure for an exception of a conversion or a handler. */
  Failure failure(Throwable thrown) {
    Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    return cause instanceof RefusedException refused ? refused.failure() : unexpected.apply(thrown);
  }

  /** Counts a request or connection that was rejected before any interceptor saw it. */
  void rejected(Reason reason) {
    times.refused(reason.name());
  }
}
