// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallOrder;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Request;
import dev.stele.server.request.Source;
import dev.stele.server.transport.Connection;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One call at a listener, from its headers to its status, in any wire format. Any thread may call
 * its methods, one at a time, unless noted.
 */
public abstract class InboundCall {
  /** The {@link #remainingNanos} of a call without a deadline. */
  public static final long NO_DEADLINE = Long.MAX_VALUE;

  /** The header for {@link #needsLeader}, named as in etcd. */
  public static final Metadata.Key<String> HAS_LEADER =
      Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);

  /** The header for {@link Request#order}. */
  public static final Metadata.Key<String> ORDER =
      Metadata.Key.of(CallOrder.HEADER, Metadata.ASCII_STRING_MARSHALLER);

  /** The header that names the client's library. */
  public static final Metadata.Key<String> USER_AGENT =
      Metadata.Key.of("user-agent", Metadata.ASCII_STRING_MARSHALLER);

  private static final Listener NOT_STARTED = request -> {};

  private final Rpc rpc;
  private final Metadata headers;
  private final Connection connection;
  private final CallTimes times;
  private final Ticker ticker;
  private final boolean needsLeader;
  private final AtomicBoolean closed = new AtomicBoolean();
  private Listener listener = NOT_STARTED;
  private CallChecks checks = CallChecks.NONE;
  private long beganNanos;

  // The checks set these, on the event loop.
  private Source source;

  /** The result of checking the call's token; null without one. */
  TokenCallers.@Nullable Check token;

  /** Added to the trailers of a refusal. */
  @Nullable Metadata moreTrailers;

  /** Gets the events of a call on its event loop, and never inside of the call's own methods. */
  public interface Listener {
    /** A request that was asked for, in Protobuf. */
    void message(byte[] request);

    /** More has arrived of a request that is taking long. */
    default void receiving() {}

    /** The caller sends no more requests. */
    default void halfClose() {}

    /** The caller can accept more responses again. */
    default void ready() {}

    /** The connection waits for its calls to end. Repeated until this call has. */
    default void connectionClosing() {}

    /** The transport has refused a request, and has closed the call. */
    default void refused() {}

    /**
     * The call is over.
     *
     * @param completed whether its status was sent
     */
    default void ended(boolean completed) {}
  }

  protected InboundCall(
      Rpc rpc, Metadata headers, Connection connection, CallTimes times, Ticker ticker) {
    this.rpc = rpc;
    this.headers = headers;
    this.connection = connection;
    this.times = times;
    this.ticker = ticker;
    source = connection.client();
    needsLeader = "true".equals(headers.get(HAS_LEADER));
  }

  public final Rpc rpc() {
    return rpc;
  }

  public final Metadata headers() {
    return headers;
  }

  public final Connection connection() {
    return connection;
  }

  /** The authenticated caller, once the call has passed its checks. */
  public final Source source() {
    return source;
  }

  final void source(Source identified) {
    source = identified;
  }

  /** Whether the caller asked to be refused, or ended, while there is no leader. */
  public final boolean needsLeader() {
    return needsLeader;
  }

  /** When the call arrived, on the node's ticker. */
  public final long beganNanos() {
    return beganNanos;
  }

  /** Whether it carries batches of forwarded writes. */
  public final boolean isBatch() {
    return headers.containsKey(Credentials.BATCH);
  }

  /** The time on the node's ticker by which work that starts now must have ended. */
  public final long deadlineNanos() {
    long remaining = remainingNanos();
    return remaining == NO_DEADLINE
        ? ticker.nanos() + rpc.defaultWait().base().toNanos()
        : Deadlines.endNanos(ticker.nanos(), remaining);
  }

  /** Creates the call that the request layer serves for {@code message}. */
  public final Call newCall(Request request, Message message) {
    if (remainingNanos() != NO_DEADLINE) {
      return new Call(source, request, deadlineNanos(), ticker);
    }
    DefaultWait wait = rpc.defaultWait();
    return new Call(source, request, ticker.nanos() + wait.nanos(message), ticker)
        .withDefaultDeadline()
        .withExtraReadTime(wait.extraRead());
  }

  /** Counts the call and runs its checks. Only on the event loop. */
  protected final void begin(CallChecks checks) {
    beganNanos = ticker.nanos();
    connection.stats().called(1);
    if (rpc.has(Trait.WATCH)) {
      connection.stats().watchStreams(1);
    }
    rpc.protocol().began(this);
    this.checks = checks;
    checks.run(this, 0, () -> listener = rpc.server().start(this));
  }

  /** Counts and checks a further batch like a new call. Only on the event loop. */
  final void recheck(Runnable passed) {
    beganNanos = ticker.nanos();
    connection.stats().called(1);
    checks.run(this, 0, passed);
  }

  protected final Listener listener() {
    return listener;
  }

  public final void refuse(Failure failure) {
    Metadata trailers = StatusMapping.trailers(failure);
    if (moreTrailers != null) {
      trailers.merge(moreTrailers);
    }
    close(StatusMapping.status(failure), trailers);
  }

  /** Ends the call after what was sent. Only the first status counts. */
  public final void close(Status status, Metadata trailers) {
    if (closed.compareAndSet(false, true)) {
      finish(count(status, trailers), trailers);
    }
  }

  /** Sends the only response, and ends the call without an error. */
  public final void respond(ResponseBytes response, Metadata trailers) {
    if (closed.compareAndSet(false, true)) {
      count(Status.OK, trailers);
      finish(response, trailers);
    }
  }

  /** The call is over. Runs once, on the event loop. */
  protected final void ended(boolean completed) {
    if (closed.compareAndSet(false, true)) {
      count(Status.CANCELLED, new Metadata());
    }
    if (rpc.has(Trait.WATCH)) {
      connection.stats().watchStreams(-1);
    }
    listener.ended(completed);
  }

  /** Counts the call with Stele's reason, and returns the status in the terms of its protocol. */
  private Status count(Status status, Metadata trailers) {
    String outcome = times.outcome(status, trailers, connection);
    // A stream's duration says nothing about its latency, and a batch times each of its writes,
    // unless it is refused as a whole.
    if (!rpc.takesManyRequests() && (!isBatch() || trailers.containsKey(StatusMapping.REASON))) {
      times.ended(rpc.name(), outcome, ticker.nanos() - beganNanos);
    }
    return rpc.protocol().ended(this, status, trailers);
  }

  /** {@link Purpose#RESPONSE}, or {@link Purpose#BACKLOG} for a watch. */
  public final Purpose responsePurpose() {
    return rpc.has(Trait.WATCH) ? Purpose.BACKLOG : Purpose.RESPONSE;
  }

  /** The time until the caller's deadline, or {@link #NO_DEADLINE}. */
  public abstract long remainingNanos();

  /** The call's account, which the transport closes when the call ends. */
  public abstract Account memory();

  /**
   * Reserves the memory of the call itself, with its headers. Only on the event loop.
   *
   * @param purpose {@link Purpose#CALL} or {@link Purpose#STREAM}; replaces an earlier one
   * @return false if there is no capacity
   */
  public abstract boolean admit(Purpose purpose);

  /** Asks for {@code count} more requests. */
  public abstract void request(int count);

  /**
   * Takes over the reservations of the request that is being delivered. Otherwise they last as long
   * as the account. Only on the event loop.
   */
  public abstract HeldRequest takeRequest();

  /** Whether a response that is sent now is written soon, rather than buffered. */
  public abstract boolean isReady();

  /** Sends a response, or a piece of one. */
  public abstract void send(ResponseBytes response);

  /** The memory that a Protobuf response of {@code bytes} occupies until the client has read it. */
  public abstract long responseCost(long bytes);

  /** The largest response if responses cannot be sent in pieces, as in JSON; otherwise 0. */
  public abstract int wholeResponseMaxBytes();

  /**
   * Aborts the call at {@code nanos} on the node's ticker, unless that time is changed again, or
   * later if the client is still reading the response.
   */
  public abstract void expireAt(long nanos);

  public abstract void expireNever();

  /** Runs {@code step} on the event loop unless the call is over. An exception ends the call. */
  protected abstract void resume(Runnable step);

  /** Sends the status. Called at most once. */
  protected abstract void finish(Status status, Metadata trailers);

  /** The same for the status OK, after the only response. */
  protected void finish(ResponseBytes response, Metadata trailers) {
    send(response);
    finish(Status.OK, trailers);
  }
}
