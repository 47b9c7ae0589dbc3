// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.v1.DeleteResponse;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.TxnResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.CallResult;
import dev.stele.server.transport.call.BatchedCall;
import dev.stele.server.transport.call.Deadlines;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.server.transport.call.UnaryCall.Access;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Decodes one call of a pipeline, and keeps its encoded answer until that is sent. */
final class PipelinedCall extends BatchedCall implements AnswerBatchEncoder.Answered {
  private final PipelineStream stream;
  private final PipelineCall message;
  private final RequestHeader shared;

  /** Set before the call is given to the stream as answered. */
  private @Nullable CallOutcome outcome;

  /** The call that was answered before this one, on the stream's stack. */
  private @Nullable PipelinedCall next;

  /**
   * @param shared the header of its batch
   * @param beganNanos its arrival time
   */
  PipelinedCall(
      PipelineStream stream, PipelineCall message, RequestHeader shared, long beganNanos) {
    super(
        stream.inbound(),
        stream.service().runtime(),
        stream.service().row(message, stream.inbound().rpc()),
        message,
        stream.inbound().source(),
        beganNanos,
        deadlineNanos(message, beganNanos));
    this.stream = stream;
    this.message = message;
    this.shared = shared;
  }

  private static long deadlineNanos(PipelineCall message, long now) {
    long millis = Integer.toUnsignedLong(message.getTimeoutMillis());
    return millis == 0
        ? now + Deadlines.DEFAULT.toNanos()
        : Deadlines.endNanos(now, TimeUnit.MILLISECONDS.toNanos(millis));
  }

  @Override
  public long id() {
    return message.getId();
  }

  @Override
  public long bytes() {
    return message.getSerializedSize();
  }

  @Override
  protected CompletableFuture<? extends CallResult<?>> handle() {
    return stream.handle(call, message);
  }

  @Override
  protected void repeat() {
    stream.serve(List.of(this));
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

  private RequestHeader header() {
    return header(
        switch (message.getRequestCase()) {
          case PUT -> message.getPut().getHeader();
          case DELETE -> message.getDelete().getHeader();
          case TXN -> message.getTxn().getHeader();
          case GET -> message.getGet().getHeader();
          case REQUEST_NOT_SET -> RequestHeader.getDefaultInstance();
        });
  }

  @Override
  protected String traceparent() {
    return header().getTraceparent();
  }

  @Override
  protected byte[] encodedRequest() {
    Message.Builder request =
        switch (message.getRequestCase()) {
          case PUT -> message.getPut().toBuilder().setHeader(header());
          case DELETE -> message.getDelete().toBuilder().setHeader(header());
          case TXN -> message.getTxn().toBuilder().setHeader(header());
          case GET -> message.getGet().toBuilder().setHeader(header());
          case REQUEST_NOT_SET -> throw new IllegalStateException("an empty call is refused");
        };
    return request.build().toByteArray();
  }

  /** The field of {@link PipelineAnswer} that holds the response. */
  private int answerField() {
    return switch (message.getRequestCase()) {
      case PUT -> PipelineAnswer.PUT_FIELD_NUMBER;
      case DELETE -> PipelineAnswer.DELETE_FIELD_NUMBER;
      case TXN -> PipelineAnswer.TXN_FIELD_NUMBER;
      case GET -> PipelineAnswer.GET_FIELD_NUMBER;
      case REQUEST_NOT_SET -> PipelineAnswer.REFUSED_FIELD_NUMBER;
    };
  }

  /** The answers of one message share their header. */
  @Override
  protected void respond(Message response) {
    if (response instanceof PutResponse put) {
      respond(put.getHeader(), put.toBuilder().clearHeader());
    } else if (response instanceof DeleteResponse delete) {
      respond(delete.getHeader(), delete.toBuilder().clearHeader());
    } else if (response instanceof TxnResponse txn) {
      respond(txn.getHeader(), txn.toBuilder().clearHeader());
    } else {
      GetResponse get = (GetResponse) response;
      respond(get.getHeader(), get.toBuilder().clearHeader());
    }
  }

  private void respond(ResponseHeader header, Message.Builder bare) {
    Bytes bytes = Bytes.wrap(bare.build().toByteArray());
    stopClock(Status.Code.OK.name(), bytes.length());
    end(new CallOutcome.Own(answerField(), bytes, header, rpc.access() == Access.READ));
  }

  @Override
  protected void respond(Bytes response) {
    stopClock(Status.Code.OK.name(), response.length());
    end(new CallOutcome.Passed(answerField(), response));
  }

  @Override
  protected void fail(Status status, Metadata trailers) {
    end(new CallOutcome.Refused(StatusMapping.encodedDetails(status, trailers)));
  }

  /** Unlike a call whose stream has ended, one that its caller cancels gets an answer. */
  void cancelByCaller() {
    if (!isAnswered() && cancel()) {
      fail(Status.CANCELLED.withDescription("cancelled by its caller"), new Metadata());
    }
  }

  private void end(CallOutcome answer) {
    outcome = answer;
    stream.answered(this);
  }

  /** The answer. The call must be answered. */
  @Override
  public CallOutcome outcome() {
    if (outcome == null) {
      throw new IllegalStateException("call " + id() + " is not answered");
    }
    return outcome;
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
      Refused(ByteString status) {
        this(PipelineAnswer.REFUSED_FIELD_NUMBER, Bytes.wrap(status.toByteArray()));
      }
    }
  }
}
