// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

import com.google.protobuf.Message;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.wire.call.Call.Source;
import dev.stele.server.wire.call.ConnectionLimiter.Connection;
import dev.stele.server.wire.call.Failure.RefusedException;
import dev.stele.server.wire.call.LimitInterceptor.CallTracer;
import dev.stele.server.wire.call.MessageBytes.Parsing;
import dev.stele.server.wire.call.MessageBytes.RequestBytes;
import dev.stele.server.wire.call.MessageBytes.ResponseBytes;
import dev.stele.server.wire.call.RequestQuota.StreamQuota;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;

/**
 * Serves the calls of one bidirectional streaming method. It gives the requests of a call to a
 * {@link RequestListener}, one at a time. Such a call has no deadline. It ends without an error
 * when its caller's {@link Credential} expires, and with one when that is withdrawn.
 */
public final class StreamCall<Q extends Message>
    implements ServerCallHandler<RequestBytes, ResponseBytes> {
  /**
   * How long a method that refuses each request does so before the call ends. Requests in flight
   * get a clear refusal that way, instead of an unknown outcome.
   */
  private static final long REFUSING_MILLIS = 2_000;

  private final Parsing<Q> parsing;
  private final StreamMethod<Q> method;

  StreamCall(Q prototype, StreamMethod<Q> method) {
    this.parsing = new Parsing<>(prototype, false);
    this.method = method;
  }

  @Override
  public ServerCall.Listener<RequestBytes> startCall(
      ServerCall<RequestBytes, ResponseBytes> call, Metadata headers) {
    CallTracer tracer = CallTracer.KEY.get();
    Credential credential = Source.KEY.get().credential();
    ResponseStream responses = new ResponseStream(call, tracer);
    Listener listener = new Listener(method.open(responses), responses, tracer, credential);
    listener.follow();
    call.request(1);
    return listener;
  }

  private final class Listener extends ServerCall.Listener<RequestBytes> {
    private final RequestListener<Q> requests;
    private final ResponseStream responses;
    private final CallTracer tracer;
    private final Credential credential;
    private Runnable unfollow = () -> {};
    private boolean failed;
    private boolean over;
    private @Nullable ScheduledFuture<?> expiry;
    private boolean expired;
    private boolean withdrawn;

    Listener(
        RequestListener<Q> requests,
        ResponseStream responses,
        CallTracer tracer,
        Credential credential) {
      this.requests = requests;
      this.responses = responses;
      this.tracer = tracer;
      this.credential = credential;
    }

    void follow() {
      if (!requests.refusesEachRequest()) {
        responses.requireWith(credential);
      }
      unfollow = credential.onChange(() -> responses.connection().execute(this::recheck));
      recheck();
    }

    private void recheck() {
      if (over || failed || withdrawn) {
        return;
      }
      Optional<Failure> refusal = credential.refusal();
      withdrawn = refusal.isPresent();
      if (!withdrawn) {
        endAfter(credential.lifeMillis());
      } else if (requests.refusesEachRequest()) {
        endAfter(REFUSING_MILLIS);
      } else {
        fail(refusal.get());
      }
    }

    /**
     * Ends the call then. What has begun is answered. The caller opens another one with the
     * credential that it has by that time.
     */
    private void endAfter(long lifeMillis) {
      if (expiry != null) {
        expiry.cancel(false);
      }
      expiry =
          lifeMillis == Long.MAX_VALUE
              ? null
              : responses.connection().schedule(this::expire, lifeMillis);
    }

    private void expire() {
      if (!failed && !expired) {
        expired = true;
        requests.finished();
      }
    }

    private void ended() {
      over = true;
      unfollow.run();
      if (expiry != null) {
        expiry.cancel(false);
      }
      requests.closed();
    }

    @Override
    public void onMessage(RequestBytes message) {
      if (credential.refusal().isPresent()) {
        recheck();
      }
      if (failed || expired) {
        return;
      }
      byte[] bytes = message.bytes();
      if (bytes == null) {
        fail(
            Failure.of(
                Reason.BODY_TOO_LARGE,
                "request",
                "more than " + ApiSettings.REQUEST_MAX_BYTES + " bytes"));
        return;
      }
      // A compressed request is longer than the bytes that were received.
      long unfolded = bytes.length - tracer.held();
      if (unfolded > 0 && !tracer.hold(unfolded)) {
        return;
      }
      // Work that this request starts for many callers must not be cancelled with this call.
      Context callers = Context.ROOT.attach();
      try {
        requests.request(parsing.parse(bytes));
      } catch (RefusedException e) {
        fail(e.failure());
      } finally {
        Context.ROOT.detach(callers);
      }
    }

    private void fail(Failure failure) {
      failed = true;
      responses.fail(failure);
      requests.closed();
    }

    @Override
    public void onReady() {
      responses.requestIfReady();
      requests.ready();
    }

    @Override
    public void onHalfClose() {
      if (!failed && !expired) {
        requests.finished();
      }
    }

    @Override
    public void onCancel() {
      responses.closed();
      ended();
    }

    @Override
    public void onComplete() {
      ended();
    }
  }

  /**
   * Serves one bidirectional streaming method.
   *
   * @param <Q> its requests
   */
  @FunctionalInterface
  public interface StreamMethod<Q extends Message> {
    /** Begins a call. Its responses are sent with {@code responses}, from any thread. */
    RequestListener<Q> open(ResponseStream responses);
  }

  /**
   * Gets the requests of one streaming call. Its methods run one at a time, on an event loop that
   * must not be blocked.
   *
   * @param <Q> the requests
   */
  public interface RequestListener<Q extends Message> {
    /**
     * The next request. No other follows before {@link ResponseStream#requestNext}.
     *
     * @throws RefusedException ends the whole call
     */
    void request(Q request);

    /**
     * Whether the method itself refuses each request with {@link Credential#refusal}. Then it may
     * still answer earlier ones. Otherwise the call fails before its next request or response.
     */
    default boolean refusesEachRequest() {
      return false;
    }

    /** The caller can take more responses again. */
    void ready();

    /** The caller sends no more requests. */
    void finished();

    /** The call is over. Responses that are sent from now on are dropped. */
    void closed();
  }

  /**
   * Sends the responses of one streaming call, and asks for its next request.
   *
   * <p>A method that answers later counts what it works on with {@link #begin} and {@link
   * #answered}. The next request is then asked for only while there is room for what it may bring.
   * A caller that sends requests and takes no responses can't fill the memory. Thread-safe.
   */
  public static final class ResponseStream {
    private final ServerCall<RequestBytes, ResponseBytes> call;
    private final CallTracer tracer;
    private Credential required = Credential.PERMANENT;
    private int maxUnanswered = Integer.MAX_VALUE;
    private int maxPerRequest;
    private int unanswered;
    private boolean headersSent;
    private boolean awaitsRequest;
    private boolean finishing;
    private boolean ended;

    ResponseStream(ServerCall<RequestBytes, ResponseBytes> call, CallTracer tracer) {
      this.call = call;
      this.tracer = tracer;
    }

    /** From now on nothing is sent unless {@code credential} is still accepted. */
    private synchronized void requireWith(Credential credential) {
      required = credential;
    }

    /**
     * Bounds what is unanswered.
     *
     * @param perRequest the most that one request brings
     */
    public synchronized void limit(int max, int perRequest) {
      maxUnanswered = max;
      maxPerRequest = perRequest;
    }

    /** Whether a response that is sent now goes out soon, and does not wait in memory. */
    public boolean isReady() {
      return call.isReady();
    }

    /** The connection that the call uses. */
    public Connection connection() {
      return tracer.connection();
    }

    /** The room that the connection has for calls inside of this stream. */
    public StreamQuota quota() {
      return tracer.streamQuota();
    }

    /** The last request no longer counts: the method counts on its own what it keeps of it. */
    public void releaseRequest() {
      tracer.giveBack();
    }

    /** Sets the time by which the caller must take what was sent. Otherwise the call is cut. */
    public void expireAt(long nanos) {
      tracer.expireAt(nanos);
    }

    /** The caller takes what is sent: the call may last as long as it likes. */
    public void expireNever() {
      tracer.expireNever();
    }

    /** The last request brought {@code count} things that will be answered. */
    public synchronized void begin(int count) {
      unanswered += count;
    }

    /** {@code count} of them were answered, and the answers were sent. */
    public synchronized void answered(int count) {
      unanswered -= count;
      requestIfReady();
      endIfAnswered();
    }

    /** Sends one message, which consists of {@code parts}. */
    public synchronized void send(List<Bytes> parts) {
      Optional<Failure> refusal = required.refusal();
      if (refusal.isPresent()) {
        fail(refusal.get());
      }
      if (!ended) {
        sendHeaders();
        call.sendMessage(ResponseBytes.of(parts));
      }
    }

    private void sendHeaders() {
      if (!headersSent) {
        headersSent = true;
        call.sendHeaders(new Metadata());
      }
    }

    /**
     * Asks for the next request, because the last one was dealt with. If there is no room for it,
     * or the caller does not take its responses, this happens later.
     */
    public synchronized void requestNext() {
      tracer.giveBack();
      awaitsRequest = true;
      requestIfReady();
    }

    synchronized void requestIfReady() {
      boolean hasRoom = maxUnanswered - unanswered >= maxPerRequest;
      if (awaitsRequest && hasRoom && !ended && call.isReady()) {
        awaitsRequest = false;
        call.request(1);
      }
    }

    /** Ends the call as soon as everything that began is answered. */
    public synchronized void endWhenAnswered() {
      finishing = true;
      endIfAnswered();
    }

    private void endIfAnswered() {
      if (finishing && unanswered == 0) {
        end();
      }
    }

    /** Ends the call without an error. */
    public synchronized void end() {
      if (!ended) {
        ended = true;
        sendHeaders();
        call.close(Status.OK, new Metadata());
      }
    }

    /** Ends the call with {@code failure}. */
    public synchronized void fail(Failure failure) {
      if (!ended) {
        ended = true;
        call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
      }
    }

    /** Ends the call at once, and drops the responses that the caller has not taken. */
    public void cut(String why) {
      tracer.cut(why);
    }

    synchronized void closed() {
      ended = true;
    }
  }
}
