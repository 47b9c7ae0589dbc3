// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Message;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Call;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.TransportLimits;
import dev.stele.server.transport.call.CallControl;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.RequestBytes;
import dev.stele.server.transport.call.ResponseBytes;
import dev.stele.server.transport.call.ServiceBuilder;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Presents one exchange to interceptors and handlers, with the contract of gRPC's own server: any
 * thread may call its methods, one at a time, and the listener runs on the event loop in the call's
 * {@link Context}, never inside of those methods.
 */
final class HttpCall<Q, R> extends ServerCall<Q, R> implements CallControl {
  /** The call is not ready while this many of its bytes are unwritten. */
  private static final int READY_BELOW_BYTES = 32 << 10;

  /** The buffer, promise and listeners of an unwritten message. */
  private static final int MESSAGE_OVERHEAD_BYTES = 320;

  /** Reflection's handler reserves nothing, and responds with descriptors of about this size. */
  private static final int REFLECTION_RESPONSE_BYTES = 64 << 10;

  /** From this size on, equal parts of all responses are kept and charged once. */
  private static final int SHARED_PART_BYTES = 64 << 10;

  /** What a slow client's connection has copied of a shared part. */
  private static final int SOCKET_BYTES = TransportLimits.WRITE_BUFFERS.high();

  private static final long NEVER = Long.MIN_VALUE;

  private final Exchange exchange;
  private final Link link;
  private final CallFormat format;
  private final MethodDescriptor<Q, R> method;
  private final boolean isStream;
  private final RequestReader reader;
  private final Context.CancellableContext context;
  private final AtomicLong unwritten = new AtomicLong();
  private Listener<Q> listener = new Listener<>() {};
  private volatile long expiresNanos = NEVER;

  /** Whether {@link #isReady} was false for lack of memory, and waits for everything unwritten. */
  private volatile boolean awaitsEmpty;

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
    isStream = method.getType() == MethodDescriptor.MethodType.BIDI_STREAMING;
    reader = new RequestReader(exchange, format, requestType(), isStream, new Requests());
    Context own = Context.ROOT.withValues(KEY, this, CallRuntime.MEMORY, exchange.memory);
    context =
        timeout.isEmpty()
            ? own.withCancellation()
            : own.withDeadlineAfter(
                TimeUnit.NANOSECONDS.convert(timeout.get()),
                TimeUnit.NANOSECONDS,
                link.channel.eventLoop());
  }

  private Descriptor requestType() {
    return method.getRequestMarshaller() instanceof RequestBytes.Marshaller unparsed
        ? unparsed.type()
        : ServiceBuilder.prototype(method).getDescriptorForType();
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
    if (timeout.isPresent()) {
      call.context.addListener(ended -> call.deadlinePassed(), Runnable::run);
    }
    call.callHandler(
        () -> call.listener = definition.getServerCallHandler().startCall(call, headers));
  }

  /** Any thread. */
  private void deadlinePassed() {
    if (!over) {
      Failure failure = Failure.of(Reason.OUTCOME_UNKNOWN, "the call's deadline has passed");
      link.execute(() -> fail(failure.afterDeadline()));
    }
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

  /** Ends the call without its handler, and drops the responses that the client has not read. */
  private void fail(Failure failure) {
    // With nothing to drop, a stream can end with its error line.
    fail(failure, format.isText() && exchange.isDrained());
  }

  /**
   * @param orderly whether a response that has begun ends with a status instead of a reset
   */
  private void fail(Failure failure, boolean orderly) {
    if (over) {
      return;
    }
    end(false);
    if (exchange.hasBegun() && orderly) {
      format.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    } else if (exchange.hasBegun()) {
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
      context.cancel(null);
    }
  }

  @Override
  public void request(int count) {
    if (!link.channel.eventLoop().inEventLoop()) {
      link.execute(() -> request(count));
      return;
    }
    // The first request usually follows the headers, and then needs no copy.
    reader.request(count);
    if (reader.hasInput()) {
      link.execute(reader::drain);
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
    ResponseBytes bytes =
        message instanceof ResponseBytes encoded
            ? encoded
            : ResponseBytes.of(List.of(Bytes.wrap(((Message) message).toByteArray())));
    int size = bytes.sizeBytes();
    int shared = sharedBytes(bytes);
    int own = shared == 0 ? size : size - shared + SOCKET_BYTES;
    Reservation held = exchange.memory.record(responsePurpose(), responseCost(own));
    ResponseBytes kept = shared == 0 ? bytes : share(bytes, held);
    unwritten.addAndGet(size + MESSAGE_OVERHEAD_BYTES);
    link.execute(
        () -> {
          if (!over) {
            format.send(kept, held, () -> taken(size + MESSAGE_OVERHEAD_BYTES));
          }
        });
  }

  /** The size of the large parts that reach the socket without a copy of their own. */
  private int sharedBytes(ResponseBytes bytes) {
    if (bytes.sizeBytes() < SHARED_PART_BYTES || format.isText() || bytes.isFragmented()) {
      return 0;
    }
    return bytes.parts().stream().mapToInt(Bytes::length).filter(n -> n >= SHARED_PART_BYTES).sum();
  }

  private static ResponseBytes share(ResponseBytes bytes, Reservation held) {
    List<Bytes> parts = new ArrayList<>(bytes.parts());
    parts.replaceAll(
        part ->
            part.length() < SHARED_PART_BYTES ? part : Bytes.wrap(held.share(part.unsafeArray())));
    return new ResponseBytes(parts, bytes.sizeBytes(), bytes.totalBytes());
  }

  private void taken(int bytes) {
    long left = unwritten.addAndGet(-bytes);
    boolean crossed = left < READY_BELOW_BYTES && left + bytes >= READY_BELOW_BYTES;
    if (crossed || (left == 0 && awaitsEmpty)) {
      awaitsEmpty &= left > 0;
      link.execute(
          () -> {
            if (!over && !closeCalled) {
              callHandler(listener::onReady);
            }
          });
    }
  }

  /** While memory is scarce, a call may have only one unwritten message. */
  @Override
  public boolean isReady() {
    if (over || closeCalled) {
      return false;
    }
    long bytes = unwritten.get();
    if (bytes == 0 || !exchange.memory.isContended()) {
      return bytes < READY_BELOW_BYTES;
    }
    awaitsEmpty = true;
    return unwritten.get() == 0;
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

  @Override
  public Connection connection() {
    return link.connection;
  }

  @Override
  public Account memory() {
    return exchange.memory;
  }

  @Override
  public boolean admit(Purpose purpose) {
    return exchange.admit(purpose);
  }

  @Override
  public HeldRequest takeRequest() {
    return reader.takeDelivered();
  }

  /** Stele's and etcd's methods have the same name. */
  @Override
  public Purpose responsePurpose() {
    return isStream && method.getFullMethodName().endsWith("/Watch")
        ? Purpose.BACKLOG
        : Purpose.RESPONSE;
  }

  @Override
  public long responseCost(long bytes) {
    long cost = format.isText() ? JsonCallFormat.COPIES * bytes : bytes;
    return Math.min(cost + MESSAGE_OVERHEAD_BYTES, link.largestReservation());
  }

  @Override
  public int wholeResponseMaxBytes() {
    return format.isText() ? JsonCallFormat.RESPONSE_MAX_BYTES : 0;
  }

  @Override
  public void expireAt(long nanos) {
    expiresNanos = nanos == NEVER ? nanos + 1 : nanos;
  }

  @Override
  public void expireNever() {
    expiresNanos = NEVER;
  }

  /**
   * Aborts the call if its client has stopped reading. Unless it has expired, it may stall until
   * other calls need its memory.
   */
  private void checkClient() {
    long expires = expiresNanos;
    if (expires != NEVER && link.nanos() - expires >= 0 && !exchange.isBeingRead()) {
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, "the call timed out, or its client stopped reading"));
    } else if (exchange.blocksOthers()) {
      if (responsePurpose() == Purpose.BACKLOG) {
        link.runtime.watchCut();
      }
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, "the client stopped reading its stream"));
    }
  }

  private final class Requests implements RequestReader.Receiver {
    @Override
    public boolean isOpen() {
      return !over && !closeCalled && !context.isCancelled();
    }

    @Override
    public void message(RequestBytes request) {
      callHandler(() -> deliver(request));
    }

    /** The plain handlers of gRPC's own services take parsed messages, and keep none. */
    @SuppressWarnings("unchecked") // The marshaller of a method has its request type.
    private void deliver(RequestBytes request) {
      if (method.getRequestMarshaller() instanceof RequestBytes.Marshaller) {
        listener.onMessage((Q) request);
        return;
      }
      if (isStream && !exchange.memory.fits(Purpose.RESPONSE, REFLECTION_RESPONSE_BYTES)) {
        fail(Failure.noMemory(exchange.memory), true);
        return;
      }
      listener.onMessage((Q) request.parse(ServiceBuilder.prototype(method), true));
      if (isStream) {
        takeRequest().close();
      }
    }

    @Override
    public void halfClose() {
      callHandler(listener::onHalfClose);
    }

    @Override
    public Duration memoryWait() {
      Deadline deadline = context.getDeadline();
      return Call.memoryWait(
          deadline == null ? Long.MAX_VALUE : deadline.timeRemaining(TimeUnit.NANOSECONDS));
    }

    @Override
    public void cut(Failure failure) {
      fail(failure, true);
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
      checkClient();
    }

    @Override
    public void closed(boolean sent) {
      format.closed();
      end(sent && closeCalled);
    }
  }
}
