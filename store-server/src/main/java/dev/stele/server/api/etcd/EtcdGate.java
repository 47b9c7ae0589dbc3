// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.ClusterGrpc;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.core.command.EtcdOutcome;
import dev.stele.server.core.command.EtcdRefusal;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.Deadlines;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.server.transport.call.WaitingCall;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Holds back or refuses etcd calls until the store can serve them, and honors hasleader. */
public final class EtcdGate implements ServerInterceptor {
  private static final Metadata.Key<String> HAS_LEADER =
      Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);

  private final ServerContext context;
  private final CallRuntime runtime;
  private final EtcdWrites writes;

  EtcdGate(ServerContext context, CallRuntime runtime, EtcdWrites writes) {
    this.context = context;
    this.runtime = runtime;
    this.writes = writes;
  }

  /** The leader, unless this node knows none or has lost contact with it. */
  public static Optional<String> leader(Leadership.Standing standing) {
    return standing.leader().filter(id -> !standing.isLeaderless());
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    boolean needsLeader = "true".equals(headers.get(HAS_LEADER));
    if (needsLeader && context.leadership().standing().isLeaderless()) {
      return refuse(call, EtcdError.NO_LEADER.failure());
    }
    return WaitingCall.after(
        obstacle(call),
        call,
        obstacle -> {
          if (obstacle.isPresent()) {
            return refuse(call, obstacle.get());
          }
          return needsLeader
              ? Contexts.interceptCall(
                  Context.current().withValue(CallRuntime.NEEDS_LEADER, true), call, headers, next)
              : next.startCall(call, headers);
        });
  }

  private static <Q> ServerCall.Listener<Q> refuse(ServerCall<Q, ?> call, Failure failure) {
    call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    return new ServerCall.Listener<>() {};
  }

  /**
   * Why the call cannot be served. Completes immediately, except in a store that is new to etcd.
   */
  private CompletableFuture<Optional<Failure>> obstacle(ServerCall<?, ?> grpcCall) {
    StoreMeta meta = context.store().meta();
    // MemberList reports no revision, and its callers may be anonymous.
    boolean needsRevision =
        !ClusterGrpc.SERVICE_NAME.equals(grpcCall.getMethodDescriptor().getServiceName());
    if (meta.hasEtcd() && (EtcdRevisions.isServable(meta) || !needsRevision)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    Call call =
        new Call(
            CallRuntime.SOURCE.get(),
            EtcdLeader.UNFORWARDED,
            Deadlines.ofThisCall(context.ticker()),
            context.ticker());
    // This node may just be lagging.
    return context
        .readIndex()
        .linearizable(call.deadlineNanos())
        .thenCompose(
            admission ->
                admission instanceof ReadIndex.Denied denied
                    ? completed(Failure.of(denied.reason(), denied.message()))
                    : open(call, needsRevision))
        .exceptionally(thrown -> Optional.of(runtime.unexpected(thrown)));
  }

  /** etcd's clients reject revision 0, and watch from the revision that they have just read. */
  private CompletableFuture<Optional<Failure>> open(Call call, boolean needsRevision) {
    StoreMeta meta = context.store().meta();
    Optional<Refusal> tooOld = EtcdRefusal.ofLevel(meta);
    if (tooOld.isPresent()) {
      return completed(
          EtcdErrors.verbatim(
              tooOld.get().reason(),
              Status.Code.FAILED_PRECONDITION,
              "stele: " + tooOld.get().message()));
    }
    if (EtcdRevisions.isServable(meta) || !needsRevision) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    // The empty transaction is EtcdTxn.ADVANCE.
    return writes
        .txn(call, TxnRequest.getDefaultInstance())
        .thenApply(
            result -> {
              if (result instanceof CallResult.Failed<EtcdOutcome> failed) {
                return Optional.of(failed.failure());
              }
              return EtcdRevisions.isServable(context.store().meta())
                  ? Optional.empty()
                  : Optional.of(Failure.of(Reason.NO_QUORUM, "this node is behind the leader"));
            });
  }

  private static CompletableFuture<Optional<Failure>> completed(Failure failure) {
    return CompletableFuture.completedFuture(Optional.of(failure));
  }
}
