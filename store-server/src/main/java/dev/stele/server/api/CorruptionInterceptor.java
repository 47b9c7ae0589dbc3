// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.server.api.grpc.LeaseKeepAlives;
import dev.stele.server.api.grpc.OpenPipelines;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import java.util.Set;
import java.util.concurrent.Executor;

/**
 * Rejects client calls, including forwarded ones, and ends open streams after this node has raised
 * {@link Alarm#CORRUPT}. Operator and peer calls are still served: the node continues to vote and
 * to store the log. But it sends no snapshot to a peer ({@link
 * dev.stele.server.peer.CheckpointSender}).
 *
 * <p>The same calls are rejected until a restored store has its epoch. A watch from a revision of
 * an earlier restore would otherwise wait for that revision, and miss that it was skipped.
 */
final class CorruptionInterceptor implements ServerInterceptor {
  private static final Set<String> SERVED =
      Set.of(
          ClusterGrpc.SERVICE_NAME,
          DiagnosticsGrpc.SERVICE_NAME,
          PeerGrpc.SERVICE_NAME,
          HealthGrpc.SERVICE_NAME,
          ServerReflectionGrpc.SERVICE_NAME,
          io.grpc.reflection.v1alpha.ServerReflectionGrpc.SERVICE_NAME);

  /** Rejected, because clients would conclude from a response that the node is serving. */
  private static final String HELLO = ClusterGrpc.getHelloMethod().getFullMethodName();

  private final ServerContext context;
  private final LeaseKeepAlives keepAlives;
  private final OpenPipelines pipelines;
  private final Executor readers;
  private boolean ended;
  private volatile boolean awaitsEpoch = true;

  /**
   * @param readers threads that may block
   */
  CorruptionInterceptor(
      ServerContext context,
      LeaseKeepAlives keepAlives,
      OpenPipelines pipelines,
      Executor readers) {
    this.context = context;
    this.keepAlives = keepAlives;
    this.pipelines = pipelines;
    this.readers = readers;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    boolean isCorrupt = context.alarms().isRaised(Alarm.CORRUPT);
    if (awaitsEpoch && !context.store().meta().awaitsEpoch()) {
      awaitsEpoch = false;
    }
    if (!(isCorrupt || awaitsEpoch) || isServed(call.getMethodDescriptor())) {
      return next.startCall(call, headers);
    }
    Failure failure =
        !isCorrupt
            ? Failure.of(Reason.NO_QUORUM, "not ready: the restored cluster is still being formed")
            : Failure.of(
                Reason.CORRUPT,
                "the state of node " + context.selfId() + " is corrupt, so it has stopped serving");
    call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    return new ServerCall.Listener<>() {};
  }

  private static boolean isServed(MethodDescriptor<?, ?> method) {
    return SERVED.contains(String.valueOf(method.getServiceName()))
        && !method.getFullMethodName().equals(HELLO);
  }

  /** Ends the streams after the alarm was raised. One thread calls it regularly. */
  void sweep() {
    if (!ended && context.alarms().isRaised(Alarm.CORRUPT)) {
      readers.execute(context.watches()::stop);
      keepAlives.close();
      pipelines.close();
      ended = true;
    }
  }
}
