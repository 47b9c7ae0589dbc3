// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.Message;
import dev.stele.proto.v1.CallBatch;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadExecutor.ReadBatch;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.CallTimes;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import java.util.concurrent.CompletableFuture;

/**
 * Serves streams that carry many calls, for busy clients: a separate HTTP/2 stream costs more than
 * the work of a short call. Each call is served and counted like a unary call of its method.
 * Thread-safe.
 */
public final class PipelineService implements StreamMethod<CallBatch> {

  private final FactsService facts;
  private final CallRuntime runtime;
  private final CallTimes times;
  private final OpenPipelines streams;

  public PipelineService(
      FactsService facts, CallRuntime runtime, CallTimes times, OpenPipelines streams) {
    this.facts = facts;
    this.runtime = runtime;
    this.times = times;
    this.streams = streams;
  }

  CallRuntime runtime() {
    return runtime;
  }

  CallTimes times() {
    return times;
  }

  @Override
  public RequestListener<CallBatch> open(ResponseStream responses) {
    PipelineStream stream = new PipelineStream(this, CallRuntime.SOURCE.get(), responses);
    streams.began(stream);
    return stream;
  }

  OpenPipelines streams() {
    return streams;
  }

  ReadBatch newReadBatch() {
    return facts.newReadBatch();
  }

  /**
   * Serves {@code call}. It always gets a response, now or later.
   *
   * @param reads collects its read, and is started after the last call of the message
   */
  void serve(PipelinedCall call, ReadBatch reads) {
    if (streams.isClosing()) {
      call.refuse(Failure.of(Reason.NO_QUORUM, "this node is stopping"));
      return;
    }
    call.begin();
    try {
      CompletableFuture<? extends CallResult<? extends Message>> unused =
          handled(call, reads).whenComplete(call);
    } catch (RefusedException e) {
      call.accept(new CallResult.Failed<>(e.failure()), null);
    } catch (RuntimeException e) {
      call.accept(null, e);
    } catch (Error e) {
      call.accept(null, e);
      throw e;
    }
  }

  private CompletableFuture<? extends CallResult<? extends Message>> handled(
      PipelinedCall pipelined, ReadBatch reads) {
    Call call = pipelined.call();
    return switch (pipelined.method()) {
      case PUT -> facts.put(call, pipelined.message().getPut());
      case DELETE -> facts.delete(call, pipelined.message().getDelete());
      case TXN -> facts.txn(call, pipelined.message().getTxn(), reads);
      case GET -> facts.get(call, pipelined.message().getGet(), reads);
      case NOTHING ->
          throw new RefusedException(
              Reason.INVALID_FIELD, "request", "request is empty or of an unknown type");
    };
  }
}
