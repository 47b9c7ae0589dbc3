// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.Drainable;
import io.grpc.KnownLength;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One forwarded call. The leader's response is passed on unchanged. If there is none, the result
 * depends on whether the call was sent: if not, it had no effect; if so, the outcome is unknown.
 *
 * @param <R> the response
 */
final class ForwardedCall<R> extends ClientCall.Listener<byte[]> {
  /** Passes requests and responses on as they are, without parsing them. */
  private static final MethodDescriptor.Marshaller<byte[]> BYTES =
      new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] value) {
          return new Drained(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
          try {
            // readAllBytes allocates 8 KiB or more for the smallest response.
            return stream instanceof KnownLength
                ? stream.readNBytes(stream.available())
                : stream.readAllBytes();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        }
      };

  /** gRPC would copy an ordinary stream through a new buffer of 8 KiB. */
  private static final class Drained extends ByteArrayInputStream
      implements Drainable, KnownLength {
    Drained(byte[] bytes) {
      super(bytes);
    }

    @Override
    public int drainTo(OutputStream target) throws IOException {
      return (int) transferTo(target);
    }
  }

  final Call call;
  final MethodDescriptor<?, ?> method;
  final byte[] request;

  /** Whether the request may have reached the leader. */
  volatile boolean sent;

  private final String self;
  private final Consumer<Forwarded<R>> ended;
  private byte @Nullable [] response;

  ForwardedCall(
      Call call,
      MethodDescriptor<?, ?> method,
      byte[] request,
      String self,
      Consumer<Forwarded<R>> ended) {
    this.call = call;
    this.method = method;
    this.request = request;
    this.self = self;
    this.ended = ended;
  }

  /** Sends the request in a gRPC call of its own. */
  void start(Channel channel, Metadata headers) {
    CallOptions options =
        CallOptions.DEFAULT.withDeadlineAfter(call.remainingNanos(), TimeUnit.NANOSECONDS);
    ClientCall<byte[], byte[]> there = newCall(channel, method.getType(), options);
    there.start(this, headers);
    there.request(1);
    there.sendMessage(request);
    there.halfClose();
    call.onCancel(() -> there.cancel("the client cancelled the call", null));
  }

  /** A gRPC call whose first request is to be this one. */
  ClientCall<byte[], byte[]> newCall(
      Channel channel, MethodDescriptor.MethodType type, CallOptions options) {
    return channel.newCall(
        method.toBuilder(BYTES, BYTES).setType(type).build(),
        options.withStreamTracerFactory(tracer()));
  }

  /**
   * Records when the call is handed to a connection. From then on it may reach the leader even if
   * it fails here: a broken link buffers it, and delivers it on recovery. gRPC creates a new tracer
   * for a transparent retry, which it makes only if the leader has not seen the call.
   */
  private ClientStreamTracer.Factory tracer() {
    return new ClientStreamTracer.Factory() {
      @Override
      public ClientStreamTracer newClientStreamTracer(
          ClientStreamTracer.StreamInfo info, Metadata headers) {
        sent = false;
        return new ClientStreamTracer() {
          @Override
          public void streamCreated(Attributes transport, Metadata sentHeaders) {
            sent = true;
          }
        };
      }
    };
  }

  @Override
  public void onMessage(byte[] message) {
    response = message;
  }

  @Override
  public void onClose(Status status, Metadata trailers) {
    call.leaderReported(trailers.get(PeerClient.STAGES));
    ended.accept(outcome(status, trailers));
  }

  private Forwarded<R> outcome(Status status, Metadata trailers) {
    if (status.isOk() && response != null) {
      return new Forwarded.Answered<>(new CallResult.Passed<>(Bytes.wrap(response)));
    }
    if (Authentication.refusesPeer(status, self)) {
      return unavailable(
          "the leader refuses %s, which forwarded the call: %s"
              .formatted(self, status.getDescription()));
    }
    if (trailers.containsKey(StatusMapping.REASON)) {
      return new Forwarded.Answered<>(new PeerFailure<>(status, callTrailers(trailers)));
    }
    if (status.getCode() == Status.Code.UNIMPLEMENTED) {
      return unavailable(
          "the leader runs an older release, which does not support this method: upgrade every"
              + " node first");
    }
    if (!sent) {
      return new Forwarded.NotSent<>("the leader is unreachable: " + PeerClient.describe(status));
    }
    Failure unknown =
        Failure.of(
            Reason.OUTCOME_UNKNOWN,
            "the leader did not respond (%s): the call may have taken effect"
                .formatted(status.getCode()));
    boolean late = status.getCode() == Status.Code.DEADLINE_EXCEEDED;
    return new Forwarded.Answered<>(
        new CallResult.Failed<>(late ? unknown.afterDeadline() : unknown));
  }

  /** The call had no effect, and another node or the next leader may serve it. */
  private Forwarded<R> unavailable(String why) {
    Failure failure = Failure.of(Reason.NO_QUORUM, why);
    return new Forwarded.Answered<>(
        new PeerFailure<>(StatusMapping.status(failure), StatusMapping.trailers(failure)));
  }

  /** Leaves out the trailers that belong to the connection between the nodes. */
  private static Metadata callTrailers(Metadata trailers) {
    Metadata kept = new Metadata();
    copy(StatusMapping.DETAILS, trailers, kept);
    copy(StatusMapping.REASON, trailers, kept);
    return kept;
  }

  private static <T> void copy(Metadata.Key<T> key, Metadata from, Metadata to) {
    T value = from.get(key);
    if (value != null) {
      to.put(key, value);
    }
  }
}
