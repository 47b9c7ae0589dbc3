// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.CallFailure.Parser;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * A stream that outlives its node: when a call breaks, the next one is opened, at the endpoint and
 * after the delay that the {@link RetryPolicy} chooses. Watches and lease renewals go over such
 * streams.
 *
 * <p>Everything here and in {@link Call} runs in one context: one task at a time, in order. Only
 * {@link #execute} may be called from any thread.
 *
 * @param <C> one call to one node
 */
public abstract class ReconnectingStream<C extends ReconnectingStream.Call<?, ?>> {
  private final String name;
  private final EpochTracker epochs;
  private final Scheduler scheduler;
  private final RetryPolicy retries;
  private @Nullable C current;

  /** A call that timed out. It stays open until a later one works, as its node may only be slow. */
  private @Nullable C overdue;

  private boolean backingOff;
  private boolean closed;

  /**
   * Creates the stream without opening it.
   *
   * @param name what it carries, for logging
   */
  protected ReconnectingStream(
      String name, EpochTracker epochs, Scheduler scheduler, RetryPolicy retries) {
    this.name = name;
    this.epochs = epochs;
    this.scheduler = scheduler;
    this.retries = retries;
  }

  /**
   * Runs {@code task} in the context: immediately, or after the tasks already there. Callable from
   * any thread.
   */
  public abstract void execute(Runnable task);

  /** Makes the call to this endpoint, without starting it. */
  protected abstract C newCall(EndpointConnection endpoint);

  /** Whether another call may succeed where this one failed. */
  protected abstract boolean isWorthRetrying(CallFailure failure);

  /** Called when the call fails. If it is worth retrying, {@link #resume} follows. */
  protected abstract void onBroken(C call, CallFailure failure);

  /** How long a connection may serve nothing before it is replaced. */
  protected long reconnectNanos() {
    return EndpointConnection.RECONNECT_NANOS;
  }

  /** The longest pause between two calls, unless the node asks for one. */
  protected long maxBackoffNanos() {
    return Long.MAX_VALUE;
  }

  /** Whether a call that timed out stays open; see {@link Call#receivedLate}. */
  protected boolean awaitsLateResponses() {
    return false;
  }

  /** The back-off is over: opens a stream if one is still needed. */
  protected abstract void resume();

  public EpochTracker epochs() {
    return epochs;
  }

  public Scheduler scheduler() {
    return scheduler;
  }

  protected RetryPolicy retries() {
    return retries;
  }

  /** The open call; null when there is none. */
  protected @Nullable C current() {
    return current;
  }

  public boolean isClosed() {
    return closed;
  }

  /** Whether no call is open or scheduled to open. */
  protected boolean isIdle() {
    return current == null && !backingOff;
  }

  /** Opens a call, unless there is one or it is too early for the next. */
  public void openIfNone() {
    if (isIdle() && !closed) {
      C opened = newCall(retries.next(scheduler.nanoTime()));
      current = opened;
      opened.start();
    }
  }

  /** Ends the call, so that what was sent still arrives. */
  public void end() {
    cancelOverdue();
    C open = current;
    if (open != null) {
      current = null;
      open.end();
    }
  }

  /** Call when the current call has proved to work. */
  protected void cancelOverdue() {
    if (overdue != null) {
      overdue.cancel("the call timed out");
      overdue = null;
    }
  }

  /** Makes the call that timed out the current one again. */
  protected void returnToOverdue() {
    C replaced = current;
    current = overdue;
    overdue = null;
    if (replaced != null) {
      replaced.cancel("an earlier call has responded");
    }
  }

  /** Stops opening calls. */
  protected void close() {
    closed = true;
  }

  /** Handles a call that is no longer usable. */
  public void broken(Call<?, ?> ended, CallFailure reported) {
    CallFailure failure =
        wrongEndpoints()
            .screen(ended.endpoint(), ended.sentUnder(), reported, scheduler.nanoTime());
    if (ended == overdue) {
      cancelOverdue();
    }
    C call = current;
    if (call == null || call != ended) {
      return;
    }
    current = null;
    if (ended.silentNanos > 0 && overdue == null && awaitsLateResponses()) {
      overdue = call;
    } else {
      ended.cancel(String.valueOf(failure.exception().getMessage()));
    }
    if (closed) {
      return;
    }
    if (isWorthRetrying(failure)) {
      backOff(ended, failure);
    }
    onBroken(call, failure);
  }

  private WrongEndpoints wrongEndpoints() {
    return new WrongEndpoints(epochs, retries.endpoints());
  }

  private void backOff(Call<?, ?> ended, CallFailure failure) {
    long now = scheduler.nanoTime();
    retries.failed(ended.endpoint(), failure, now);
    if (failure.isOutage()) {
      ended.endpoint().unserved(now - ended.silentNanos, reconnectNanos());
    }
    if (ended.silentNanos > 0 && awaitsLateResponses()) {
      retries.timedOut(ended.endpoint(), ended.silentNanos, now);
    }
    ended.silentNanos = 0;
    long askedNanos = RetryPolicy.retryAfterNanos(failure.exception());
    long delayNanos = retries.delayNanos(askedNanos, now);
    if (askedNanos == 0 && delayNanos > maxBackoffNanos()) {
      delayNanos = (long) (maxBackoffNanos() * (1 + scheduler.random()) / 2);
    }
    backingOff = true;
    LoggerFactory.getLogger(ReconnectingStream.class)
        .atDebug()
        .addKeyValue("endpoint", ended.endpoint())
        .addKeyValue("delayNanos", delayNanos)
        .addKeyValue("reason", failure.exception().getMessage())
        .log(name + " reconnect after a failure: " + failure.exception().getMessage());
    if (delayNanos == 0) {
      execute(this::backedOff);
    } else {
      scheduler.schedule(delayNanos, () -> execute(this::backedOff));
    }
  }

  private void backedOff() {
    backingOff = false;
    if (!closed) {
      resume();
    }
  }

  /** One call to one node, from its opening to its end. */
  public abstract static class Call<Q, A> extends ClientCall.Listener<A> {
    /** A node with nothing left to do should end the call within this time. */
    private static final long GOODBYE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final ReconnectingStream<?> stream;
    private final EndpointConnection endpoint;

    private final ClientCall<Q, A> call;
    private final int identity;
    private EpochTracker.Known sentUnder;
    private @Nullable RequestHeader sentHeader;
    private long silentNanos;

    protected Call(
        ReconnectingStream<?> stream, EndpointConnection endpoint, MethodDescriptor<Q, A> method) {
      this.stream = stream;
      this.endpoint = endpoint;
      this.sentUnder = stream.epochs().known();
      this.identity = endpoint.identity();
      this.call = endpoint.newCall(method, CallOptions.DEFAULT);
    }

    /** The header of an answer. */
    protected abstract ResponseHeader header(A message);

    /** Handles a message from the epoch that this client reads from. */
    protected abstract void received(A message);

    /** Handles such a message after the call has timed out, if the stream awaits those. */
    protected void receivedLate(A message) {}

    /** Called when the stream can send without buffering. */
    protected abstract void ready();

    public EndpointConnection endpoint() {
      return endpoint;
    }

    /** The epoch of the last message that was sent. */
    public EpochTracker.Known sentUnder() {
      return sentUnder;
    }

    /** Begins the call. */
    protected void start() {
      call.start(this, new Metadata());
    }

    /** Requests this many more responses. */
    protected void request(int messages) {
      call.request(messages);
    }

    /** Whether the stream can send without buffering. */
    public boolean isReady() {
      return call.isReady();
    }

    protected void send(Q message) {
      call.sendMessage(message);
    }

    /** The header for the next message; null if the same header was already sent. */
    protected @Nullable RequestHeader unsentHeader() {
      sentUnder = stream.epochs().known();
      RequestHeader known = sentUnder.header();
      if (known.equals(sentHeader)) {
        return null;
      }
      sentHeader = known;
      return known;
    }

    /** Whether its stream still uses this call. */
    protected boolean isCurrent() {
      return stream.current() == this;
    }

    void end() {
      call.halfClose();
      stream
          .scheduler()
          .schedule(
              GOODBYE_NANOS, () -> stream.execute(() -> cancel("the stream is no longer needed")));
    }

    void cancel(String why) {
      call.cancel(why, null);
    }

    @Override
    public final void onReady() {
      stream.execute(() -> {
        if (isCurrent()) {
          ready();
        }
      });
    }

    @Override
    public final void onMessage(A message) {
      stream.execute(() -> {
        if (isCurrent() && isOfThisEpoch(header(message))) {
          received(message);
        } else if (stream.overdue == this && isOfThisEpoch(header(message))) {
          receivedLate(message);
        }
      });
    }

    private boolean isOfThisEpoch(ResponseHeader header) {
      if (stream.epochs().observe(sentUnder, header, stream.scheduler().nanoTime())) {
        stream.retries.endpoints().observeElection(endpoint, header);
        return true;
      }
      WrongEpochException mismatch = WrongEndpoints.mismatch(header, endpoint);
      stream.broken(
          this,
          stream.epochs().isWrongEndpoint(header)
              ? stream.wrongEndpoints().skip(endpoint, mismatch, stream.scheduler().nanoTime())
              : CallFailure.last(mismatch));
      return false;
    }

    @Override
    public final void onClose(Status status, Metadata trailers) {
      Status failure =
          status.isOk() ? Status.UNAVAILABLE.withDescription("the node ended the stream") : status;
      stream.execute(() -> {
        CallFailure read = Parser.read(failure, trailers, false, true, endpoint.address());
        boolean replaced = isCurrent() && endpoint.hasReplaced(identity, read);
        stream.broken(this, replaced ? outdated() : read);
      });
    }

    /** Continues with the next call if the client has new credentials. Returns whether it does. */
    public boolean isOutdated() {
      if (endpoint.identity() == identity) {
        return false;
      }
      stream.broken(this, outdated());
      return true;
    }

    private static CallFailure outdated() {
      SteleException reason =
          new UnavailableException(
              Reason.NO_QUORUM,
              "the client reconnects with a new certificate or token",
              null,
              null);
      return new CallFailure(reason, true, false, "", 0);
    }

    /**
     * Called when the node has sent nothing useful for {@code nanos}, which exceeds the timeout.
     */
    public void silent(String message, long nanos) {
      silentNanos = nanos;
      stream.broken(
          this,
          CallFailure.elsewhere(
              new UnavailableException(
                  Reason.NO_QUORUM, message + " (" + endpoint + ")", null, null)));
    }
  }
}
