// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.call.LimitInterceptor;
import dev.stele.server.transport.call.MessageBytes;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Presents one exchange to interceptors and handlers, with the contract of gRPC's own server: any
 * thread may call its methods, one at a time, and the listener runs on the event loop in the call's
 * {@link Context}, never inside of those methods.
 */
final class HttpCall<Q, R> extends ServerCall<Q, R> {
  /** The call is not ready while this many of its bytes are unwritten. */
  private static final int READY_BELOW_BYTES = 32 << 10;

  private final Exchange exchange;
  private final Link link;
  private final CallFormat format;
  private final MethodDescriptor<Q, R> method;
  private final ServerStreamTracer tracer;
  private final RequestReader reader;
  private final Context.@Nullable CancellableContext deadline;
  private final Context context;
  private final AtomicLong unwritten = new AtomicLong();
  private Listener<Q> listener = new Listener<>() {};
  private volatile boolean closeCalled;
  private volatile boolean cancelled;
  private volatile boolean over;

  private HttpCall(
      Exchange exchange,
      CallFormat format,
      MethodDescriptor<Q, R> method,
      Optional<Duration> timeout) {
    this.exchange = exchange;
    this.link = exchange.link;
    this.format = format;
    this.method = method;
    tracer =
        LimitInterceptor.tracers()
            .newServerStreamTracer(method.getFullMethodName(), new Metadata());
    reader = new RequestReader(exchange, format, tracer, new Requests());
    deadline =
        timeout.isEmpty()
            ? null
            : Context.ROOT.withDeadlineAfter(
                TimeUnit.NANOSECONDS.convert(timeout.get()),
                TimeUnit.NANOSECONDS,
                link.channel.eventLoop());
    context = tracer.filterContext(deadline == null ? Context.ROOT : deadline);
  }

  /** Starts a call of {@code definition}, whose handler includes the interceptors. */
  static <Q, R> void start(
      Exchange exchange,
      CallFormat format,
      ServerMethodDefinition<Q, R> definition,
      Metadata headers,
      Optional<Duration> timeout) {
    HttpCall<Q, R> call =
        new HttpCall<>(exchange, format, definition.getMethodDescriptor(), timeout);
    exchange.listen(call.new Events());
    call.context.addListener(ended -> call.contextEnded(), Runnable::run);
    call.callHandler(
        () -> call.listener = definition.getServerCallHandler().startCall(call, headers));
  }

  /** The deadline has passed, or a limit has cut the call. Any thread. */
  private void contextEnded() {
    if (over) {
      return;
    }
    Failure failure =
        deadline != null && deadline.isCancelled()
            ? Failure.of(Reason.OUTCOME_UNKNOWN, "the call's deadline has passed").afterDeadline()
            : Failure.of(Reason.OUTCOME_UNKNOWN, context.cancellationCause().getMessage());
    link.execute(() -> fail(failure));
  }

  private void callHandler(Runnable step) {
    Context previous = context.attach();
    try {
      step.run();
    } catch (RuntimeException e) {
      fail(link.runtime.failure(e));
    } finally {
      context.detach(previous);
    }
  }

  /** Ends the call without its handler, and drops the responses that the client has not taken. */
  private void fail(Failure failure) {
    if (over) {
      return;
    }
    end(false);
    if (exchange.hasBegun()) {
      exchange.reset();
    } else {
      format.refuse(StatusMapping.status(failure), StatusMapping.trailers(failure));
    }
  }

  private void end(boolean completed) {
    if (over) {
      return;
    }
    over = true;
    cancelled = !completed;
    reader.close();
    try {
      callHandler(completed ? listener::onComplete : listener::onCancel);
    } finally {
      tracer.streamClosed(completed ? Status.OK : Status.CANCELLED);
      if (deadline != null) {
        deadline.cancel(null);
      }
    }
  }

  @Override
  public void request(int count) {
    if (link.channel.eventLoop().inEventLoop()) {
      // The first request usually arrives with the headers, and then needs no copy.
      reader.request(count);
      link.execute(reader::drain);
    } else {
      link.execute(() -> request(count));
    }
  }

  /** No handler sets headers, so they are sent with the first response. */
  @Override
  public void sendHeaders(Metadata headers) {}

  @Override
  public void sendMessage(R message) {
    if (over || closeCalled) {
      return;
    }
    InputStream stream = method.streamResponse(message);
    OptionalInt pieceOf = MessageBytes.pieceOf(stream);
    byte[] bytes = withHeadroom(stream);
    int size = bytes.length;
    unwritten.addAndGet(size);
    link.execute(
        () -> {
          if (!over) {
            format.send(bytes, pieceOf, () -> taken(size));
          }
        });
  }

  /** The marshallers of all services know the exact length. */
  private static byte[] withHeadroom(InputStream stream) {
    try (stream) {
      int size = stream.available();
      byte[] bytes = new byte[CallFormat.HEADROOM + size];
      if (stream.readNBytes(bytes, CallFormat.HEADROOM, size) < size || stream.read() >= 0) {
        throw new IllegalStateException("a response does not have the " + size + " bytes it told");
      }
      return bytes;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void taken(int bytes) {
    long left = unwritten.addAndGet(-bytes);
    if (left < READY_BELOW_BYTES && left + bytes >= READY_BELOW_BYTES) {
      link.execute(
          () -> {
            if (!over && !closeCalled) {
              callHandler(listener::onReady);
            }
          });
    }
  }

  @Override
  public boolean isReady() {
    return !over && !closeCalled && unwritten.get() < READY_BELOW_BYTES;
  }

  @Override
  public void close(Status status, Metadata trailers) {
    if (closeCalled) {
      return;
    }
    closeCalled = true;
    link.execute(
        () -> {
          if (!over) {
            reader.close();
            format.close(status, trailers);
          }
        });
  }

  @Override
  public boolean isCancelled() {
    return cancelled;
  }

  @Override
  public Attributes getAttributes() {
    return link.attributes;
  }

  @Override
  public MethodDescriptor<Q, R> getMethodDescriptor() {
    return method;
  }

  private final class Requests implements RequestReader.Receiver {
    @Override
    public boolean isOpen() {
      return !over && !closeCalled && !context.isCancelled();
    }

    @Override
    public void message(InputStream request) {
      callHandler(() -> listener.onMessage(method.parseRequest(request)));
    }

    @Override
    public void halfClose() {
      callHandler(listener::onHalfClose);
    }

    @Override
    public void cut(String why) {
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, why));
    }
  }

  private final class Events implements Exchange.Listener {
    @Override
    public void data(ByteBuf bytes) {
      reader.data(bytes);
    }

    @Override
    public void ended() {
      reader.ended();
    }

    @Override
    public void tick() {
      reader.tick();
    }

    @Override
    public void closed(boolean sent) {
      format.closed();
      end(sent && closeCalled);
    }
  }
}
