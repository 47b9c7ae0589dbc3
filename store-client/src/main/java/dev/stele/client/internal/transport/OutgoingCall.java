// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.transport.CallFailure.Parser;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineAnswer.OutcomeCase;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One message to one endpoint, and its outcome. {@link EndpointConnection#send} sends it
 * individually, or through a {@link CallPipeline} if its method has a {@link PipelineCodec}. Either
 * way it gets exactly one callback: {@link #answered}, {@link #failed} or {@link #threw}.
 */
public abstract class OutgoingCall<Q, A> {
  final MethodDescriptor<Q, A> method;
  final @Nullable PipelineCodec<Q, A> codec;
  final Q request;
  final boolean changes;
  private final String endpoint;

  // Set by the endpoint's connection before `started`, which publishes it to other threads.
  @Nullable Runnable cancelSingle;
  @Nullable CallPipeline pipeline;
  volatile boolean started;

  // Set before the call is sent.
  @Nullable EndpointConnection sentBy;
  int identity;
  @Nullable StallDetector stalls;
  long stallNanos;
  long sentNanos;

  // Owned by the pipeline: the next call in its SubmitQueue.
  @Nullable OutgoingCall<?, ?> next;
  // Owned by the transport thread once the call is in its pipeline.
  Stage stage = Stage.WAITING;
  // Whether it counts toward the pipeline's limit.
  boolean counted = true;
  // Whether the pipeline's stream was opened before this call came.
  boolean joined;
  // The stream that it was sent on.
  CallPipeline.@Nullable Exchange exchange;
  long id;
  long deadlineNanos;
  @Nullable PipelineCall message;

  /** How far a call in a pipeline has come. */
  enum Stage {
    WAITING,
    SENT,
    ENDED
  }

  /**
   * Creates an unsent call.
   *
   * @param codec null for a method that is not pipelined
   * @param changes whether the request may change state, so that it matters whether it was sent
   * @param request with its own header; a pipelined request omits the fields of the shared header
   */
  protected OutgoingCall(
      EndpointConnection endpoint,
      MethodDescriptor<Q, A> method,
      @Nullable PipelineCodec<Q, A> codec,
      boolean changes,
      Q request) {
    this(endpoint.address(), method, codec, changes, request);
  }

  OutgoingCall(
      String endpoint,
      MethodDescriptor<Q, A> method,
      @Nullable PipelineCodec<Q, A> codec,
      boolean changes,
      Q request) {
    this.endpoint = endpoint;
    this.method = method;
    this.codec = codec;
    this.changes = changes;
    this.request = request;
  }

  /** The cluster and epoch. A pipeline sends them once per batch. */
  protected abstract RequestHeader sharedHeader();

  /**
   * The node answered.
   *
   * @param shared what all answers of one message have in common; the answer's own header takes
   *     precedence. Empty if the answer came alone
   */
  protected abstract void answered(ResponseHeader shared, A answer);

  /** There is no answer. */
  protected abstract void failed(CallFailure failure);

  /** The call has made no progress for its stall timeout. It stays in flight. */
  protected void stalled() {}

  /** Whether the node may hold the call for long, as it does while a lease is taken. */
  protected boolean waits() {
    return false;
  }

  /** The value of the metadata {@code stele-order}; empty for none. */
  protected String orderTag() {
    return "";
  }

  /** Whether silence is expected, so that the call stalls only if a {@link NodeProbe} fails. */
  protected boolean isProbed() {
    return false;
  }

  /** The node that holds this call has answered a probe. */
  protected void probed(ResponseHeader header) {}

  /** A bug: this client's own code threw an exception. */
  protected abstract void threw(Throwable fault);

  /** Puts the request into its envelope. */
  final void fill(PipelineCall.Builder envelope) {
    codec().request().accept(envelope, request);
  }

  /** The node answered or refused this call of a pipeline. */
  final void received(ResponseHeader shared, PipelineAnswer answer) {
    OutcomeCase outcome = answer.getOutcomeCase();
    if (outcome == codec().outcome()) {
      succeed(shared, codec().answer().apply(answer));
    } else if (outcome == OutcomeCase.REFUSED) {
      fail(Parser.read(answer.getRefused(), changes, endpoint));
    } else {
      Status other = Status.INTERNAL.withDescription("unexpected response type: " + outcome);
      ended(other, new Metadata(), true, true);
    }
  }

  final void succeed(ResponseHeader shared, A answer) {
    if (stalls != null) {
      stalls.remove(this, true);
    }
    answered(shared, answer);
  }

  /** A refused call has changed nothing, so it may be made again with newer credentials. */
  final void fail(CallFailure failure) {
    if (stalls != null) {
      stalls.remove(this, false);
    }
    boolean again = sentBy != null && sentBy.hasReplaced(identity, failure);
    failed(again ? new CallFailure(failure.exception(), true, false, "", 0) : failure);
  }

  private PipelineCodec<Q, A> codec() {
    PipelineCodec<Q, A> known = codec;
    if (known == null) {
      throw new IllegalStateException(method.getFullMethodName() + " cannot be pipelined");
    }
    return known;
  }

  /** The node, or the transport, ended the gRPC call that carried this request alone. */
  final void ended(Status status, Metadata trailers, boolean sent) {
    fail(Parser.read(status, trailers, changes, sent, endpoint));
  }

  /**
   * Called when a pipelined call ends without a response: it timed out, was cancelled, or the
   * stream broke. The two flags decide whether a write may be retried.
   *
   * @param sent whether the request may have left this process
   * @param served whether the node had sent any response on the stream. If so, the end of the
   *     stream says nothing about the outcome of this request
   */
  void ended(Status status, Metadata trailers, boolean sent, boolean served) {
    fail(Parser.readEnd(status, trailers, changes, sent, served, endpoint));
  }

  /**
   * How the calls of a method are pipelined.
   *
   * @param request wraps a request in its envelope
   * @param outcome which responses belong to this method
   * @param answer unwraps a response from its envelope
   */
  public record PipelineCodec<Q, A>(
      BiConsumer<PipelineCall.Builder, Q> request,
      OutcomeCase outcome,
      Function<PipelineAnswer, A> answer) {}
}
