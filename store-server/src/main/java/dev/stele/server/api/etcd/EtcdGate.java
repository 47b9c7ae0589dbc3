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
import dev.stele.server.transport.call.CallCheck;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.InboundCall;
import io.grpc.Status;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Holds back or refuses etcd calls until the store can serve them, and honors hasleader. */
public final class EtcdGate implements CallCheck {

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
  public CompletableFuture<Optional<Failure>> check(InboundCall call) {

    return call.needsLeader() && context.leadership().standing().isLeaderless()
        ? CallCheck.refuse(EtcdError.NO_LEADER.failure())
        : obstacle(call);
  }

  /**
   * Why the call cannot be served. Completes immediately, except in a store that is new to etcd.
   */
  private CompletableFuture<Optional<Failure>> obstacle(InboundCall inbound) {
    StoreMeta meta = context.store().meta();
    // MemberList reports no revision, and its callers may be anonymous.
    boolean needsRevision =
        !ClusterGrpc.SERVICE_NAME.equals(inbound.rpc().method().getServiceName());
    if (meta.hasEtcd() && (EtcdRevisions.isServable(meta) || !needsRevision)) {
      return PASSED;
    }
    Call call =
        new Call(
            inbound.source(), EtcdLeader.UNFORWARDED, inbound.deadlineNanos(), context.ticker());
    // This node may just be lagging.
    return context
        .readIndex()
        .linearizable(call.deadlineNanos())
        .thenCompose(admission ->
            admission instanceof ReadIndex.Denied denied
                ? CallCheck.refuse(Failure.of(denied.reason(), denied.message()))
                : open(call, needsRevision))
        .exceptionally(thrown -> Optional.of(runtime.unexpected(thrown)));
  }

  /** etcd's clients reject revision 0, and watch from the revision that they have just read. */
  private CompletableFuture<Optional<Failure>> open(Call call, boolean needsRevision) {
    StoreMeta meta = context.store().meta();
    Optional<Refusal> tooOld = EtcdRefusal.ofLevel(meta);
    if (tooOld.isPresent()) {
      return CallCheck.refuse(
          EtcdErrors.verbatim(
              tooOld.get().reason(),
              Status.Code.FAILED_PRECONDITION,
              "stele: " + tooOld.get().displayMessage()));
    }
    if (EtcdRevisions.isServable(meta) || !needsRevision) {
      return PASSED;
    }
    // The empty transaction is EtcdTxn.ADVANCE.
    return writes
        .txn(call, TxnRequest.getDefaultInstance())
        .thenApply(result -> {
          if (result instanceof CallResult.Failed<EtcdOutcome> failed) {
            return Optional.of(failed.failure());
          }
          return EtcdRevisions.isServable(context.store().meta())
              ? Optional.empty()
              : Optional.of(Failure.of(Reason.NO_QUORUM, "this node is behind the leader"));
        });
  }
}
