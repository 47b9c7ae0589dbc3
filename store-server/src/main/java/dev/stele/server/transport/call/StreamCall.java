// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;

/**
 * One call of a streaming method. It passes the requests to a {@link RequestListener}, one at a
 * time. Such a call has no default deadline. It ends without an error when its caller's {@link
 * Credential} expires, and with an error when the credential is revoked.
 */
public final class StreamCall<Q extends Message> implements InboundCall.Listener {
  /**
   * How long a method keeps rejecting individual requests before the call ends. Requests in flight
   * then get a clear rejection, instead of an unknown outcome.
   */
  private static final long REFUSING_MILLIS = 2_000;

  private final RequestListener<Q> requests;
  private final ResponseStream responses;
  private final Credential credential;
  private Runnable unfollow = () -> {};
  private boolean failed;
  private boolean over;
  private @Nullable ScheduledFuture<?> expiry;
  private boolean expired;
  private boolean withdrawn;

  private StreamCall(RequestListener<Q> requests, ResponseStream responses) {
    this.requests = requests;
    this.responses = responses;
    credential = responses.source().credential();
  }

  static <Q extends Message> Rpc.Server server(StreamMethod<Q> method, CallRuntime runtime) {
    return inbound -> {
      ResponseStream responses = new ResponseStream(inbound, runtime);
      StreamCall<Q> call = new StreamCall<>(method.open(responses), responses);
      responses.onResume(call::ready);
      call.follow();
      inbound.request(1);
      return call;
    };
  }

  private void follow() {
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
      endAfter(credential.lifetimeMillis());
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
  private void endAfter(long lifetimeMillis) {
    if (expiry != null) {
      expiry.cancel(false);
    }
    expiry =
        lifetimeMillis == Long.MAX_VALUE
            ? null
            : responses.connection().schedule(this::expire, lifetimeMillis);
  }

  private void expire() {
    if (!failed && !expired) {
      expired = true;
      requests.expired();
    }
  }

  @Override
  public void ended(boolean completed) {
    responses.closed();
    over = true;
    unfollow.run();
    if (expiry != null) {
      expiry.cancel(false);
    }
    requests.closed();
  }

  @Override
  public void message(byte[] message) {
    if (credential.refusal().isPresent()) {
      recheck();
    }
    if (failed || expired) {
      return;
    }
    responses.received();
    try {
      requests.request(
          RequestBytes.parse(
              responses.call().rpc(), UnsafeByteOperations.unsafeWrap(message), false));
    } catch (RefusedException e) {
      fail(e.failure());
    }
  }

  private void fail(Failure failure) {
    responses.fail(failure);
    refused();
  }

  @Override
  public void refused() {
    failed = true;
    responses.closed();
    requests.closed();
  }

  @Override
  public void ready() {
    if (responses.ready()) {
      requests.ready();
    }
  }

  @Override
  public void receiving() {
    requests.receiving();
  }

  @Override
  public void halfClose() {
    if (!failed && !expired) {
      requests.finished();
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

    /** More has arrived of a request that is taking long. */
    default void receiving() {}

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
