// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;

/**
 * Serves the calls of one bidirectional streaming method. It passes the requests of a call to a
 * {@link RequestListener}, one at a time. Such a call has no deadline. It ends without an error
 * when its caller's {@link Credential} expires, and with an error when the credential is revoked.
 */
public final class StreamCall<Q extends Message>
    implements ServerCallHandler<RequestBytes, ResponseBytes> {
  /**
   * How long a method keeps rejecting individual requests before the call ends. Requests in flight
   * then get a clear rejection, instead of an unknown outcome.
   */
  private static final long REFUSING_MILLIS = 2_000;

  private final Q prototype;
  private final StreamMethod<Q> method;
  private final CallRuntime runtime;

  StreamCall(Q prototype, StreamMethod<Q> method, CallRuntime runtime) {
    this.runtime = runtime;
    this.prototype = prototype;
    this.method = method;
  }

  @Override
  public ServerCall.Listener<RequestBytes> startCall(
      ServerCall<RequestBytes, ResponseBytes> call, Metadata headers) {

    Credential credential = CallRuntime.SOURCE.get().credential();
    ResponseStream responses = new ResponseStream(call, CallControl.KEY.get(), runtime);
    Listener listener = new Listener(method.open(responses), responses, credential);
    responses.onResume(listener::onReady);
    listener.follow();
    call.request(1);
    return listener;
  }

  private final class Listener extends ServerCall.Listener<RequestBytes> {
    private final RequestListener<Q> requests;
    private final ResponseStream responses;

    private final Credential credential;
    private Runnable unfollow = () -> {};
    private boolean failed;
    private boolean over;
    private @Nullable ScheduledFuture<?> expiry;
    private boolean expired;
    private boolean withdrawn;

    Listener(RequestListener<Q> requests, ResponseStream responses, Credential credential) {
      this.requests = requests;
      this.responses = responses;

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
     * Ends the call after that time. Requests in flight are answered. The caller opens a new call
     * with its current credential.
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
        requests.expired();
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
      responses.received();
      // Work that this request starts for many callers must not be cancelled with this call.
      Context callers = Context.ROOT.attach();
      try {
        requests.request(message.parse(prototype, false));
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
      if (responses.ready()) {
        requests.ready();
      }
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

    /** Called when the caller can accept more responses again. */
    void ready();

    /** The caller sends no more requests. */
    void finished();

    /** The caller's credential has expired. No more requests arrive, and the call must end soon. */
    default void expired() {
      finished();
    }

    /** The call is over. Responses that are sent from now on are dropped. */
    void closed();
  }
}
