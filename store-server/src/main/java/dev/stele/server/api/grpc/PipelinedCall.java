// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.Message;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.server.api.grpc.PipelineStream.AnswerBatchEncoder;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.CallTiming;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.Request;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.CallTimes;
import dev.stele.server.transport.call.PeerFailure;
import dev.stele.server.transport.call.RequestKeys;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.server.transport.call.UnaryCall.Access;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One call of a stream, from its arrival until its answer is sent. It is answered once: by its
 * handler, or by its cancellation. Thread-safe.
 */
final class PipelinedCall
    implements Request,
        CallTiming.Subject,
        AnswerBatchEncoder.Answered,
        BiConsumer<@Nullable CallResult<? extends Message>, @Nullable Throwable> {
  /** A response up to this size is covered by the reservation of its call. */
  private static final int FREE_BYTES = CallLimits.FREE_RESPONSE_BYTES / 4;

  private final PipelineStream stream;
  private final PipelineCall message;
  private final PipelineMethod method;
  private final RequestHeader shared;
  private final long beganNanos;
  private final Call call;
  private final AtomicBoolean answered = new AtomicBoolean();

  /** Reference count for the handler and the unsent response. The memory is freed at zero. */
  private final AtomicInteger users = new AtomicInteger(1);

  private @Nullable Reservation requestMemory;
  private Reservation responseMemory = Reservation.NONE;

  /** Set before the call is given to the stream as answered. */
  private @Nullable CallOutcome outcome;

  private long responseBytes;
  private volatile boolean reservedAhead;

  /** The call that was answered before this one, on the stream's stack. */
  private @Nullable PipelinedCall next;

  /**
   * @param shared the header of its batch
   * @param beganNanos its arrival time
   */
  PipelinedCall(
      PipelineStream stream,
      PipelineCall message,
      RequestHeader shared,
      long beganNanos,
      long deadlineNanos) {
    this.stream = stream;
    this.message = message;
    this.method = PipelineMethod.of(message);
    this.shared = shared;
    this.beganNanos = beganNanos;
    this.call = new Call(stream.source(), this, deadlineNanos, stream.runtime().ticker());
    CallTiming timing = stream.runtime().timing();
    timing.began(call, beganNanos);
    if (timing.traces()) {
      String own = method.requestHeader(message).getTraceparent();
      timing.trace(call, methodName(), own.isEmpty() ? shared.getTraceparent() : own, beganNanos);
    }
  }

  @Override
  public String methodName() {
    return method.fullName();
  }

  @Override
  public Bytes key() {
    return RequestKeys.first(message);
  }

  @Override
  public long id() {
    return message.getId();
  }

  PipelineMethod method() {
    return method;
  }

  PipelineCall message() {
    return message;
  }

  Call call() {
    return call;
  }

  boolean isAnswered() {
    return answered.get();
  }

  /** Sends the request as a unary call. */
  @Override
  public <R> CompletableFuture<Forwarded<R>> forward(Call call, NodeAddress node) {
    byte[] request =
        method.withHeader(message, header(method.requestHeader(message))).toByteArray();
    return stream.runtime().peers().forward(call, method.descriptor(), request, node);
  }

  @Override
  public long bytes() {
    return message.getSerializedSize();
  }

  /** Merges the header of the batch with {@code own}, the header of the request. */
  RequestHeader header(RequestHeader own) {
    if (shared.equals(RequestHeader.getDefaultInstance())) {
      return own;
    }
    return own.equals(RequestHeader.getDefaultInstance())
        ? shared
        : shared.toBuilder().mergeFrom(own).build();
  }

  /** The handler has answered, or failed. */
  @Override
  public void accept(@Nullable CallResult<? extends Message> answer, @Nullable Throwable thrown) {
    try (Account held = call.memory()) {
      boolean awaitsMemory =
          !answered.get()
              && answer instanceof CallResult.Given<? extends Message> given
              && awaitsMemoryFor(given.message().getSerializedSize());
      if (!awaitsMemory && answered.compareAndSet(false, true)) {
        answer(answer, thrown);
      }
      release();
    }
  }

  /** If the response of a read does not fit, the read is repeated once that much is reserved. */
  private boolean awaitsMemoryFor(int bytes) {
    if (bytes <= FREE_BYTES || reservedAhead || !isRead()) {
      return false;
    }
    reservedAhead = true;
    Reservation reserved = call.memory().tryReserve(Purpose.RESPONSE, bytes);
    if (reserved != null) {
      responseMemory = reserved;
      return false;
    }
    users.incrementAndGet();
    call.memory()
        .reserve(
            Purpose.RESPONSE, bytes, call.memoryWait(), stream.connection()::execute, this::repeat);
    return true;
  }

  private void repeat(@Nullable Reservation granted) {
    if (granted == null) {
      refuse(Failure.noMemory(call.memory()));
    } else {
      responseMemory = granted;
      stream.serveAlone(this);
    }
    release();
  }

  private boolean isRead() {
    return method.access() == Access.READ || call.isReadOnly();
  }

  private void answer(@Nullable CallResult<? extends Message> answer, @Nullable Throwable thrown) {
    if (answer instanceof CallResult.Given<? extends Message> given) {
      given(given.message());
    } else if (answer instanceof CallResult.Passed<?> passed) {
      hold(passed.message().length());
      end(new CallOutcome.Passed(method.answerField(), passed.message()), Status.Code.OK.name());
    } else if (answer instanceof CallResult.Failed<?> failed) {
      refused(failed.failure());
    } else if (answer instanceof PeerFailure<?> passed) {
      passed(passed.status(), passed.trailers());
    } else if (thrown != null) {
      refused(stream.runtime().unexpected(thrown));
    }
  }

  private void given(Message response) {
    Bytes bare = Bytes.wrap(method.bare(response).toByteArray());
    boolean isRead = method.access() == Access.READ;
    if (!hold(bare.length())) {
      refused(Failure.noMemory(call.memory()));
      return;
    }
    end(
        new CallOutcome.Own(method.answerField(), bare, method.responseHeader(response), isRead),
        Status.Code.OK.name());
  }

  /** A write reserved memory before it was proposed, and its caller must get the response. */
  private boolean hold(long size) {
    responseBytes = size;
    if (reservedAhead) {
      return responseMemory.tryResize(size);
    }
    if (size > FREE_BYTES) {
      responseMemory = call.memory().record(Purpose.RESPONSE, size);
    }
    return true;
  }

  /** Refuses the call unless it was answered. */
  void refuse(Failure failure) {
    if (answered.compareAndSet(false, true)) {
      refused(failure);
    }
  }

  private void refused(Failure failure) {
    refused(StatusMapping.details(failure), StatusMapping.code(failure), failure.reason().name());
  }

  /** Passes on the refusal of another node. */
  private void passed(Status status, Metadata trailers) {
    com.google.rpc.Status details = trailers.get(StatusMapping.DETAILS);
    String reason = trailers.get(StatusMapping.REASON);
    refused(
        details == null ? bare(status) : details,
        status.getCode(),
        reason == null ? status.getCode().name() : reason);
  }

  private void refused(com.google.rpc.Status details, Status.Code code, String reason) {
    stream.times().refused(reason);
    if (CallTimes.isRefusal(code)) {
      stream.connection().stats().rejected();
    }
    end(new CallOutcome.Refused(details), reason);
  }

  private static com.google.rpc.Status bare(Status status) {
    String description = status.getDescription();
    return com.google.rpc.Status.newBuilder()
        .setCode(status.getCode().value())
        .setMessage(description == null ? "" : description)
        .build();
  }

  /** The caller no longer waits for it. */
  void cancel() {
    if (answered.compareAndSet(false, true)) {
      call.cancel();
      end(
          new CallOutcome.Refused(
              bare(Status.CANCELLED.withDescription("cancelled by its caller"))),
          Status.Code.CANCELLED.name());
    }
  }

  /** The stream is over, so the call can't be answered. */
  void abandon() {
    if (answered.compareAndSet(false, true)) {
      call.cancel();
      time(Status.Code.CANCELLED.name());
    }
  }

  private void end(CallOutcome told, String name) {
    outcome = told;
    time(name);
    stream.answered(this);
  }

  private void time(String name) {
    long nowNanos = stream.runtime().ticker().nanos();
    stream.times().ended(method.fullName(), name, nowNanos - beganNanos);
    stream.runtime().timing().ended(call, this, name, responseBytes, nowNanos);
  }

  /** The answer. The call must be answered. */
  @Override
  public CallOutcome outcome() {
    if (outcome == null) {
      throw new IllegalStateException("call " + id() + " is not answered");
    }
    return outcome;
  }

  /**
   * @param memory null if none was available, and the call must be rejected
   */
  void reserved(@Nullable Reservation memory) {
    requestMemory = memory;
  }

  boolean hasMemory() {
    return requestMemory != null;
  }

  /** The handler gets the call, and will {@link #accept} its result even if the stream ends. */
  void begin() {
    users.incrementAndGet();
    call.memory().retain();
  }

  /** The answer was sent, or the handler has finished. */
  void release() {
    if (users.decrementAndGet() == 0 && requestMemory != null) {
      requestMemory.close();
      responseMemory.close();
    }
  }

  void link(@Nullable PipelinedCall before) {
    next = before;
  }

  @Nullable PipelinedCall next() {
    return next;
  }

  /** The encoded answer to a call. As an object it would take many times more memory. */
  sealed interface CallOutcome {
    /** Number of its field in {@link PipelineAnswer}. */
    int field();

    Bytes bytes();

    /**
     * A response of this node, without its header.
     *
     * @param exact whether the response needs exactly this header, or may have a later one
     */
    record Own(int field, Bytes bytes, ResponseHeader header, boolean exact)
        implements CallOutcome {}

    /** A response of another node, which still has its own header. */
    record Passed(int field, Bytes bytes) implements CallOutcome {}

    /** A refusal. It has no header. */
    record Refused(int field, Bytes bytes) implements CallOutcome {
      Refused(com.google.rpc.Status status) {
        this(PipelineAnswer.REFUSED_FIELD_NUMBER, Bytes.wrap(status.toByteArray()));
      }
    }
  }
}
