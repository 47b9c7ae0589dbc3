// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PipelineCall.RequestCase;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.ReadExecutor.ReadBatch;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import io.grpc.MethodDescriptor;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Serves streams that carry many calls, for busy clients: a separate HTTP/2 stream costs more than
 * the work of a short call. Each call is served and counted like a unary call of its method.
 * Thread-safe.
 */
public final class PipelineService implements StreamMethod<CallBatch> {

  private final FactsService facts;
  private final CallRuntime runtime;
  private final OpenPipelines streams;
  private final Map<RequestCase, Rpc> rows = new EnumMap<>(RequestCase.class);

  /**
   * @param factRows the rows of {@code facts} in the RPC table
   */
  public PipelineService(
      FactsService facts, List<Rpc> factRows, CallRuntime runtime, OpenPipelines streams) {
    this.facts = facts;
    this.runtime = runtime;
    this.streams = streams;
    Map<MethodDescriptor<?, ?>, Rpc> byMethod = new HashMap<>();
    for (Rpc row : factRows) {
      byMethod.put(row.method(), row);
    }
    rows.put(RequestCase.PUT, byMethod.get(FactsGrpc.getPutMethod()));
    rows.put(RequestCase.DELETE, byMethod.get(FactsGrpc.getDeleteMethod()));
    rows.put(RequestCase.TXN, byMethod.get(FactsGrpc.getTxnMethod()));
    rows.put(RequestCase.GET, byMethod.get(FactsGrpc.getGetMethod()));
  }

  /** The row of the method of {@code call}, or {@code otherwise} if that is unknown. */
  Rpc row(PipelineCall call, Rpc otherwise) {
    return rows.getOrDefault(call.getRequestCase(), otherwise);
  }

  CallRuntime runtime() {
    return runtime;
  }

  @Override
  public RequestListener<CallBatch> open(ResponseStream responses) {
    PipelineStream stream = new PipelineStream(this, responses);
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
   * @param reads collects a read, and is started after the last call of the message
   */
  CompletableFuture<? extends CallResult<?>> handle(
      Call call, PipelineCall message, ReadBatch reads) {
    return switch (message.getRequestCase()) {
      case PUT -> facts.put(call, message.getPut());
      case DELETE -> facts.delete(call, message.getDelete());
      case TXN -> facts.txn(call, message.getTxn(), reads);
      case GET -> facts.get(call, message.getGet(), reads);
      case REQUEST_NOT_SET ->
          throw new RefusedException(
              Reason.INVALID_FIELD, "request", "request is empty or of an unknown type");
    };
  }
}
