// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.port.Network;
import dev.stele.server.port.Network.Delivery;
import io.grpc.Context;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Passes every step of a call through a {@link Network}, with which tests cut links and pause
 * nodes. It runs before all other interceptors, because a paused node does nothing at all.
 *
 * <p>A call that waits here takes little memory: its message is only requested when it begins, so
 * gRPC's flow control keeps the bytes at the caller.
 */
public final class NetworkInterceptor implements ServerInterceptor {
  private final Network network;
  private final String selfId;

  public NetworkInterceptor(Network network, String selfId) {
    this.network = network;
    this.selfId = selfId;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    // The identity is not authenticated yet. A false one delays only the call that claims it.
    Optional<String> peer = Optional.ofNullable(headers.get(Credentials.MEMBER));
    Delivery passage =
        new Delivery(
            network,
            selfId,
            () -> peer,
            () ->
                call.close(
                    Status.UNAVAILABLE.withDescription("too many calls wait for a paused node"),
                    new Metadata()));
    Arrivals<Q> arrivals = new Arrivals<>(passage);
    Answers<Q, R> answers = new Answers<>(call, passage);
    arrivals.pass(() -> arrivals.begun(next.startCall(answers, headers)));
    return arrivals;
  }

  /** The messages and events from the caller. */
  private static final class Arrivals<Q> extends ServerCall.Listener<Q> {
    private final Delivery passage;

    /** A delayed step needs the deadline and the caller of the call. */
    private final Context context = Context.current();

    private ServerCall.Listener<Q> listener = new ServerCall.Listener<>() {};

    Arrivals(Delivery passage) {
      this.passage = passage;
    }

    void begun(ServerCall.Listener<Q> begun) {
      listener = begun;
    }

    void pass(Runnable step) {
      passage.arrive(context.wrap(step));
    }

    @Override
    public void onMessage(Q message) {
      pass(() -> listener.onMessage(message));
    }

    @Override
    public void onHalfClose() {
      pass(() -> listener.onHalfClose());
    }

    @Override
    public void onCancel() {
      pass(() -> listener.onCancel());
    }

    @Override
    public void onComplete() {
      pass(() -> listener.onComplete());
    }

    @Override
    public void onReady() {
      pass(() -> listener.onReady());
    }
  }

  /** The node's responses. */
  private static final class Answers<Q, R> extends SimpleForwardingServerCall<Q, R> {
    private final Delivery passage;

    /**
     * gRPC throws if a call is closed twice. A delayed step has no caller that could catch that.
     */
    private final AtomicBoolean ended = new AtomicBoolean();

    Answers(ServerCall<Q, R> call, Delivery passage) {
      super(call);
      this.passage = passage;
    }

    @Override
    public void sendHeaders(Metadata headers) {
      answer(() -> super.sendHeaders(headers));
    }

    @Override
    public void sendMessage(R message) {
      answer(() -> super.sendMessage(message));
    }

    @Override
    public void close(Status status, Metadata trailers) {
      if (ended.compareAndSet(false, true)) {
        passage.answer(() -> super.close(status, trailers));
      }
    }

    private void answer(Runnable step) {
      if (!ended.get()) {
        passage.answer(step);
      }
    }
  }
}
