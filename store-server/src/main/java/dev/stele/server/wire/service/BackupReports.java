// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.service;

import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.ReportBackupRequest;
import dev.stele.proto.v1.ReportBackupResponse;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.StateStore;
import dev.stele.server.wire.call.Call;
import dev.stele.server.wire.call.CallResult;
import dev.stele.server.wire.call.Failure;
import dev.stele.server.wire.route.CallRights;
import dev.stele.server.wire.route.LeaderCall;
import dev.stele.server.wire.route.ServerContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/** Records successful backups at this node, and at the others that it can reach. */
public final class BackupReports {
  /** How long the answer waits for another node. */
  private static final Duration PATIENCE = Duration.ofSeconds(1);

  private final LeaderCall.Dependencies dependencies;
  private final CallRights rights;
  private final Executor disk;

  /**
   * @param disk threads that may block
   */
  public BackupReports(LeaderCall.Dependencies dependencies, CallRights rights, Executor disk) {
    this.dependencies = dependencies;
    this.rights = rights;
    this.disk = disk;
  }

  public CompletableFuture<CallResult<ReportBackupResponse>> report(
      Call call, ReportBackupRequest request) {
    ServerContext context = dependencies.context();
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      // A caller that cannot take a full backup must not silence the alert about it.
      rights.requireRead(snapshot, call, Permissions.KEYS);
    }
    dependencies.headers().checkRead(request.getHeader());
    List<CompletableFuture<?>> recorded = new ArrayList<>();
    try {
      recorded.add(CompletableFuture.runAsync(context.lastBackup()::record, disk));
    } catch (RejectedExecutionException busy) {
      return CallResult.now(Failure.of(Reason.OVERLOADED, "too many reads are queued"));
    }
    for (NodeAddress node : call.source().forwarded() ? List.<NodeAddress>of() : context.nodes()) {
      if (!node.id().equals(context.selfId())) {
        recorded.add(
            dependencies
                .peers()
                .repeat(call, MaintenanceGrpc.getReportBackupMethod(), node)
                .completeOnTimeout(null, PATIENCE.toMillis(), TimeUnit.MILLISECONDS));
      }
    }
    ReportBackupResponse response =
        ReportBackupResponse.newBuilder().setHeader(dependencies.headers().current()).build();
    return CompletableFuture.allOf(recorded.toArray(CompletableFuture[]::new))
        .thenApply(all -> new CallResult.Given<>(response));
  }
}
