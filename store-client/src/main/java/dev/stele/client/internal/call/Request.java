// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.CorruptException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.NotFoundException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SessionExpiredException;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.TlsException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.call.SessionPool.SessionSequence;
import dev.stele.client.internal.log.Log;
import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.client.internal.transport.RetryPolicy;
import dev.stele.client.internal.transport.RetryPolicy.Rules;
import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.ResponseHeader;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One request with all its attempts. They follow one another: there is never more than one at a
 * time.
 *
 * <p>A write under a session is tried again whatever happened to the last attempt, always with the
 * same place in the session, until its outcome is known or its time is over. A write without a
 * session is tried again only if it is certain that the last attempt changed nothing.
 */
final class Request<Q, A, R> extends ClientFuture<R> {
  /**
   * The least time for another attempt: this, or a tenth of the request's time. With less time
   * left, another attempt could only replace the reason of the last failure by "out of time".
   */
  private static final long MIN_RETRY_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final int MIN_RETRY_PART = 10;

  /** How often a request checks {@link RpcCall#ready}. */
  private static final long READY_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  private static final Log LOG = Log.of(Request.class);

  private final RpcClient rpcClient;
  private final RpcCall<Q, A, R> rpcCall;
  private final long deadlineNanos;
  private final long attemptNanos;
  private final long minRetryNanos;
  private final long readyByNanos;
  private final Executor callbacks;
  private final @Nullable WriteQueue writeQueue;
  private final long seenBefore;
  private final RetryPolicy retries;
  private final UnknownOutcome doubt = new UnknownOutcome();

  /** The W3C context that every attempt sends, or empty. Set before the first attempt. */
  String traceparent = "";

  private int attempts;
  private boolean owesToken;
  private boolean reopened;
  private boolean reachedANode;
  private @Nullable TlsException tlsFailure;
  private volatile boolean broken;
  private volatile boolean hurried;
  private @Nullable SessionSequence place;
  private @Nullable SteleException lastFailure;
  private volatile @Nullable Attempt<Q, A, R> underWay;

  /**
   * A request that has not been sent yet.
   *
   * @param attemptNanos the longest time for one attempt, if there may be another
   * @param writeQueue gives a write its place in a session; null for reads and without sessions
   */
  Request(
      RpcClient rpcClient,
      RpcCall<Q, A, R> rpcCall,
      long deadlineNanos,
      long attemptNanos,
      Executor callbacks,
      @Nullable WriteQueue writeQueue) {
    this.rpcClient = rpcClient;
    this.writeQueue = writeQueue;
    this.rpcCall = rpcCall;
    this.deadlineNanos = deadlineNanos;
    this.attemptNanos = attemptNanos;
    this.callbacks = callbacks;
    this.retries =
        new RetryPolicy(
            rpcClient.endpoints(), rpcClient.scheduler(), Rules.urgent(rpcCall.route()));
    long givenNanos = deadlineNanos - rpcClient.scheduler().nanoTime();
    this.minRetryNanos = Math.min(givenNanos / MIN_RETRY_PART, MIN_RETRY_MAX_NANOS);
    this.readyByNanos = deadlineNanos - givenNanos + rpcClient.attemptNanos();
    this.seenBefore = rpcCall.monotonic() ? rpcClient.epochs().known().revision() : 0;
  }

  RpcCall<Q, A, R> rpcCall() {
    return rpcCall;
  }

  long deadlineNanos() {
    return deadlineNanos;
  }

  /** Makes the first attempt. Exceptions that wrong arguments cause are thrown to the caller. */
  void begin() {
    try {
      tryNext();
    } catch (RuntimeException | Error e) {
      broke(e);
      throw e;
    }
  }

  /** Makes the next attempt. Throws nothing. */
  void attempt() {
    try {
      tryNext();
    } catch (RuntimeException | Error e) {
      broke(e);
    }
  }

  /** Ends the request because of an unexpected exception, which nobody else would report. */
  void broke(Throwable fault) {
    broken = true;
    fail(fault);
    Attempt<Q, A, R> attempt = underWay;
    if (attempt != null) {
      attempt.cancel();
    }
  }

  private void tryNext() {
    if (isDone() || broken) {
      leaveSession();
      return;
    }
    if (rpcClient.isClosed()) {
      fail(lastFailure != null ? lastFailure : unavailable("the client is closed"));
      return;
    }
    long now = rpcClient.scheduler().nanoTime();
    long leftNanos = deadlineNanos - now;
    if (lastFailure != null && leftNanos < Math.max(1, minRetryNanos)) {
      fail(lastFailure);
      return;
    }
    if (leftNanos <= 0) {
      fail(unavailable("the request timed out"));
      return;
    }
    if (owesToken && !rpcClient.retryBudget().take(now)) {
      rpcClient.later(this, Math.min(retries.backoffNanos(now), leftNanos - minRetryNanos + 1));
      return;
    }
    owesToken = false;
    if (writeQueue != null && place == null) {
      SessionSequence entered = writeQueue.enter(this);
      if (entered == null) {
        // Another thread may have let the write in already: do not touch this request any more.
        return;
      }
      place = entered;
    }
    // Two thirds of a request's time stay for its attempts.
    if (attempts == 0 && !rpcCall.ready().getAsBoolean() && now - readyByNanos < 0) {
      rpcClient.later(this, READY_POLL_NANOS);
      return;
    }
    start(now, leftNanos);
  }

  private void start(long now, long leftNanos) {
    attempts++;
    EndpointConnection endpoint = retries.next(now);
    SessionSequence entered = place;
    EpochTracker.Known known = entered == null ? rpcClient.epochs().known() : entered.known();
    boolean once = rpcCall.method().write() && entered == null;
    Attempt<Q, A, R> attempt = Attempt.of(this, endpoint, known, entered);
    underWay = attempt;
    attempt.start(once ? leftNanos : Math.min(leftNanos, attemptNanos));
    if (isCancelled() || hurried) {
      attempt.cancel();
    }
  }

  /** The write got its place in a session. */
  void admitted(SessionSequence entered) {
    place = entered;
    attempt();
  }

  /** The write did not get a place in a session, and was not sent. */
  void refused(Throwable reason) {
    fail(reason);
  }

  /** An attempt was answered. */
  void answered(Attempt<Q, A, R> attempt, ResponseHeader header, A message) {
    EndpointConnection endpoint = attempt.endpoint();
    endpoint.succeeded();
    long now = rpcClient.scheduler().nanoTime();
    if (rpcCall.route() == Route.LEADER) {
      if (header.getLeader().isEmpty()) {
        endpoint.unserved(now, EndpointConnection.RECONNECT_NANOS);
      } else {
        endpoint.served(now);
      }
    }
    boolean sameHistory = rpcClient.epochs().observe(attempt.sentUnder(), header, now);
    if (sameHistory) {
      rpcClient.endpoints().observe(endpoint, header);
    }
    SteleException broken = brokenPromise(endpoint, header, sameHistory);
    if (broken != null) {
      fail(broken);
      return;
    }
    leaveSession();
    callbacks.execute(() -> read(endpoint, header, message));
  }

  /** Reads the answer. Runs where callbacks run, because the codec may be the user's. */
  private void read(EndpointConnection endpoint, ResponseHeader header, A message) {
    R answer;
    try {
      answer = rpcCall.answer().apply(header, message);
    } catch (RuntimeException e) {
      completeExceptionally(unreadable(endpoint, e));
      return;
    } catch (Error e) {
      completeExceptionally(e);
      return;
    }
    complete(answer);
  }

  /**
   * The reason why the answer to a read must not be trusted; null if there is none. A write that
   * succeeded is never refused here.
   */
  private @Nullable SteleException brokenPromise(
      EndpointConnection endpoint, ResponseHeader header, boolean sameHistory) {
    if (rpcCall.method().write()) {
      return null;
    }
    if (!sameHistory) {
      String message =
          "the response is from cluster " + header.getClusterId() + ", epoch " + header.getEpoch();
      return new WrongEpochException(message + " (" + endpoint + ")", "header");
    }
    if (rpcCall.monotonic() && header.getRevision() < seenBefore) {
      String message =
          "a linearizable read returned revision "
              + header.getRevision()
              + " after revision "
              + seenBefore
              + " was seen";
      return new CorruptException(Reason.CORRUPT, message + " (" + endpoint + ")", null, null);
    }
    return null;
  }

  private SteleException unreadable(EndpointConnection endpoint, RuntimeException cause) {
    String message = "cannot decode the response: " + cause.getMessage() + " (" + endpoint + ")";
    return rpcCall.method().write()
        ? new OutcomeUnknownException(message, cause)
        : new CorruptException(Reason.CORRUPT, message, null, cause);
  }

  /** Ends this attempt and makes the next one now. */
  void hurry() {
    Attempt<Q, A, R> attempt = underWay;
    if (attempt != null) {
      hurried = true;
      attempt.cancel();
    }
  }

  /** An attempt failed. */
  void failed(EndpointConnection endpoint, CallFailure failure) {
    if (hurried && place != null) {
      // This client ended the attempt, which says nothing about the endpoint.
      hurried = false;
      lastFailure = doubt.weigh(failure).exception();
      attempt();
      return;
    }
    if (reopens(failure)) {
      return;
    }
    long now = rpcClient.scheduler().nanoTime();
    if (!hurried && !isCancelled()) {
      retries.failed(endpoint, failure, now);
      if (failure.isOutage()) {
        endpoint.unserved(retries.startedNanos(), EndpointConnection.RECONNECT_NANOS);
      }
    }
    boolean safeAgain = place != null || rpcCall.method().repeatable();
    CallFailure weighed = safeAgain ? doubt.weigh(failure) : failure;
    lastFailure = weighed.exception();
    TlsException hopeless = hopeless(endpoint, weighed, now);
    if (hopeless != null) {
      fail(hopeless);
      return;
    }
    if (!weighed.retriable()
        || isDone()
        || broken
        || rpcClient.isClosed()
        || attempts >= RpcClient.MAX_ATTEMPTS) {
      fail(weighed.exception());
      return;
    }
    long delayNanos = retries.delayNanos(weighed.retryAfterNanos(), now);
    if (delayNanos > deadlineNanos - now - minRetryNanos || !mayRetry(now)) {
      fail(weighed.exception());
      return;
    }
    LOG.atDebug()
        .addKeyValue("method", rpcCall.method().name())
        .addKeyValue("endpoint", endpoint)
        .addKeyValue("attempt", attempts)
        .addKeyValue("delayNanos", delayNanos)
        .log("retrying " + rpcCall.method().name() + " after a failure at " + endpoint);
    if (delayNanos == 0) {
      attempt();
    } else {
      rpcClient.later(this, delayNanos);
    }
  }

  /**
   * The TLS failure that ends this request: every endpoint has failed its handshake or cannot be
   * reached. Null while a node that has answered, or an untried one, may still serve it.
   */
  private @Nullable TlsException hopeless(
      EndpointConnection endpoint, CallFailure failure, long now) {
    if (failure.exception() instanceof TlsException tls) {
      tlsFailure = tls;
    } else if (!(failure.exception() instanceof UnavailableException)
        || failure.exception().getCause() == null) {
      // A failure of the transport has a cause.
      reachedANode = true;
    }
    boolean othersLeft =
        tlsFailure == null
            || reachedANode
            || rpcClient.endpoints().hasBetterThan(endpoint, rpcCall.route(), now);
    return othersLeft ? null : tlsFailure;
  }

  /**
   * Tries a write again in a new session if its session has expired. The store did not execute this
   * attempt, and this method makes sure that no earlier one can have been executed. It does so only
   * once: the new session starts at the current store time, so it cannot be expired.
   */
  private boolean reopens(CallFailure failure) {
    SessionSequence expired = place;
    if (writeQueue == null
        || expired == null
        || reopened
        || doubt.exists()
        || failure.exception().reason() != Reason.SESSION_EXPIRED) {
      return false;
    }
    reopened = true;
    place = null;
    writeQueue.expired(expired);
    attempt();
    return true;
  }

  /** Takes a token of the retry budget. A write whose outcome is unknown may also wait for one. */
  private boolean mayRetry(long now) {
    if (rpcClient.retryBudget().take(now)) {
      return true;
    }
    owesToken = doubt.exists() && rpcClient.retryBudget().refills();
    return owesToken;
  }

  private static UnavailableException unavailable(String message) {
    return new UnavailableException(Reason.NO_QUORUM, message, null, null);
  }

  private void leaveSession() {
    SessionSequence entered = place;
    if (writeQueue != null && entered != null) {
      place = null;
      writeQueue.leave(entered);
    }
  }

  /** Ends the request. Nothing is sent after this. */
  private void fail(Throwable failure) {
    leaveSession();
    callbacks.execute(() -> completeExceptionally(failure));
  }

  /** Also stops the current attempt. A write that was sent may have happened all the same. */
  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    boolean cancelled = super.cancel(mayInterruptIfRunning);
    Attempt<Q, A, R> attempt = underWay;
    if (cancelled && attempt != null) {
      attempt.cancel();
    }
    return cancelled;
  }

  /**
   * Whether the outcome of a write is unknown after all its attempts so far. The last failure alone
   * does not tell: if a node refuses to forward a write, an earlier attempt without an answer may
   * still have taken effect.
   */
  static final class UnknownOutcome {
    private @Nullable OutcomeUnknownException first;

    /** Whether an attempt may have taken effect, or may still do so. */
    boolean exists() {
      return first != null;
    }

    /**
     * Considers a failed attempt together with the earlier ones.
     *
     * @return the failure as it counts for the whole write. It is retriable also if only the
     *     session makes another attempt safe. Its exception is what the caller gets if the write
     *     ends here
     */
    CallFailure weigh(CallFailure failure) {
      SteleException exception = failure.exception();
      if (exception instanceof OutcomeUnknownException unknown) {
        if (first == null) {
          first = unknown;
        }
        return again(failure, unknown, true);
      }
      if (first == null || isConclusive(exception)) {
        return failure;
      }
      String message = first.getMessage() + "; last: " + exception.reason() + ": ";
      return again(
          failure,
          new OutcomeUnknownException(message + exception.getMessage(), exception),
          failure.retriable() || exception instanceof LimitExceededException);
    }

    private static CallFailure again(
        CallFailure failure, OutcomeUnknownException exception, boolean retriable) {
      return new CallFailure(
          exception,
          retriable,
          failure.endpointFailed(),
          failure.leaderEndpoint(),
          failure.retryAfterNanos());
    }

    /**
     * Whether this refusal is the final answer, whatever happened to earlier attempts. That holds
     * for refusals that come from the log: the session keeps them and repeats them to each attempt.
     * A node can send the other ones by itself, without having looked into the log.
     */
    private static boolean isConclusive(SteleException exception) {
      return exception instanceof CompareFailedException
          || exception instanceof AlreadyExistsException
          || exception instanceof NotFoundException
          || exception instanceof FencedException
          || exception instanceof LeaseHeldException
          || exception instanceof SessionExpiredException
          || exception.reason() == Reason.REPLY_TOO_LARGE;
    }
  }
}
