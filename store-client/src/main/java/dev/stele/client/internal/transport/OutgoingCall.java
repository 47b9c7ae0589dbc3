// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.transport.CallFailure.Parser;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineAnswer.OutcomeCase;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One message to one endpoint, and what becomes of it. {@link EndpointConnection#send} sends it
 * alone, or together with others through a {@link CallPipeline} if its method has a {@link
 * PipelineCodec}. Either way the call is told exactly once how it ended: {@link #answered}, {@link
 * #failed} or {@link #threw}.
 */
public abstract class OutgoingCall<Q, A> {
  final MethodDescriptor<Q, A> method;
  final @Nullable PipelineCodec<Q, A> codec;
  final Q request;
  final boolean changes;
  private final String endpoint;

  // Of the endpoint's connection: set before `started`, which tells other threads of it.
  @Nullable ClientCall<Q, A> single;
  @Nullable CallPipeline pipeline;
  volatile boolean started;

  // Set before the call is sent.
  @Nullable EndpointConnection sentBy;
  int identity;

  // Of the pipeline. Behind this call in its SubmitQueue:
  @Nullable OutgoingCall<?, ?> next;
  // Of the transport thread, once the call is in its pipeline.
  Stage stage = Stage.WAITING;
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
   * A call that has not been sent.
   *
   * @param codec null for a method whose calls go alone
   * @param changes whether the request may change something, so that it matters if it was sent
   * @param request with its own header; one for a pipeline leaves out what the shared one says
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

  /** Cluster and epoch. In a pipeline they go along once for all calls that leave together. */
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
      answered(shared, codec().answer().apply(answer));
    } else if (outcome == OutcomeCase.REFUSED) {
      fail(Parser.read(answer.getRefused(), changes, endpoint));
    } else {
      Status other = Status.INTERNAL.withDescription("unexpected response type: " + outcome);
      ended(other, new Metadata(), true, true);
    }
  }

  /** A refused call has changed nothing, so it may be made again with newer credentials. */
  private void fail(CallFailure failure) {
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
   * A call of a pipeline ended without a word about it: its time is over, it was cancelled, or the
   * stream broke. The two facts decide whether a write may be sent again.
   *
   * @param sent whether the request may have left this process
   * @param served whether the node had answered anything on the stream: if it had, the end of the
   *     stream says nothing of what became of this request
   */
  void ended(Status status, Metadata trailers, boolean sent, boolean served) {
    fail(Parser.readEnd(status, trailers, changes, sent, served, endpoint));
  }

  /**
   * How the calls of a method go together with others.
   *
   * @param request puts a request into its envelope
   * @param outcome which answers are of this method
   * @param answer takes an answer out of its envelope
   */
  public record PipelineCodec<Q, A>(
      BiConsumer<PipelineCall.Builder, Q> request,
      OutcomeCase outcome,
      Function<PipelineAnswer, A> answer) {}
}
