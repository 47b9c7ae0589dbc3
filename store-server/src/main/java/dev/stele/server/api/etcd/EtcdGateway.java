// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.Message;
import dev.stele.proto.etcd.AuthGrpc;
import dev.stele.proto.etcd.ClusterGrpc;
import dev.stele.proto.etcd.ElectionGrpc;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LockGrpc;
import dev.stele.proto.etcd.MaintenanceGrpc;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.diagnostics.GuardedPage;
import dev.stele.server.port.Alarm;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.TrustedHosts;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.http.LoopbackGuard;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.Route;
import dev.stele.server.transport.http.Routes;
import dev.stele.server.transport.http.Site;
import io.grpc.MethodDescriptor;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import tools.jackson.databind.node.JsonNodeFactory;

/** What the etcd listener serves: gRPC, the paths of etcd's JSON gateway, and its health pages. */
public final class EtcdGateway {

  private final Routes routes = new Routes();
  private final Supplier<Optional<String>> obstacle;

  private EtcdGateway(Supplier<Optional<String>> obstacle) {
    this.obstacle = obstacle;
  }

  /**
   * @param rpcs from {@link EtcdServices#all}
   * @param obstacle why the node is not ready; empty if it is
   * @param hosts the names of this node, besides those of the cluster
   * @param origins of the web pages that may call
   * @param readers threads that may block
   */
  public static Site site(
      List<Rpc> rpcs,
      ServerContext context,
      Supplier<Optional<String>> obstacle,
      Route.Resource health,
      boolean hasGateway,
      List<String> hosts,
      List<String> origins,
      Executor readers) {
    EtcdGateway gateway = new EtcdGateway(obstacle);
    if (hasGateway) {
      gateway.addCalls();
      gateway.addUserCalls();
    }
    gateway.addPages(health);
    if (context.meters() instanceof PrometheusMeterRegistry registry) {
      EtcdMetricsPage metrics = new EtcdMetricsPage(registry, context.ticker());
      gateway.routes.get("/metrics", GuardedPage.atEtcd(context, readers, metrics::scrape));
    }
    return new Site(
        rpcs,
        true,
        gateway.routes,
        new GatewayDialect(new LoopbackGuard(new TrustedHosts(hosts, context.cluster())), origins),
        // Go's client spreads its calls over all endpoints that it is connected to, and never
        // retries a write.
        () -> !context.alarms().isRaised(Alarm.CORRUPT));
  }

  private void addCalls() {
    add("kv/range", KVGrpc.getRangeMethod());
    add("kv/put", KVGrpc.getPutMethod());
    add("kv/deleterange", KVGrpc.getDeleteRangeMethod());
    add("kv/txn", KVGrpc.getTxnMethod());
    add("kv/compaction", KVGrpc.getCompactMethod());
    add("watch", WatchGrpc.getWatchMethod());
    add("lease/grant", LeaseGrpc.getLeaseGrantMethod());
    add("lease/keepalive", LeaseGrpc.getLeaseKeepAliveMethod());
    for (String lease : List.of("lease/", "kv/lease/")) {
      add(lease + "revoke", LeaseGrpc.getLeaseRevokeMethod());
      add(lease + "timetolive", LeaseGrpc.getLeaseTimeToLiveMethod());
      add(lease + "leases", LeaseGrpc.getLeaseLeasesMethod());
    }
    add("cluster/member/list", ClusterGrpc.getMemberListMethod());
    add("cluster/member/add", ClusterGrpc.getMemberAddMethod());
    add("cluster/member/update", ClusterGrpc.getMemberUpdateMethod());
    add("cluster/member/promote", ClusterGrpc.getMemberPromoteMethod());
    add("cluster/member/remove", ClusterGrpc.getMemberRemoveMethod());
    add("maintenance/status", MaintenanceGrpc.getStatusMethod());
    add("maintenance/alarm", MaintenanceGrpc.getAlarmMethod());
    add("maintenance/defragment", MaintenanceGrpc.getDefragmentMethod());
    add("maintenance/hashkv", MaintenanceGrpc.getHashKVMethod());
    add("maintenance/snapshot", MaintenanceGrpc.getSnapshotMethod());
    add("maintenance/transfer-leadership", MaintenanceGrpc.getMoveLeaderMethod());
    add("auth/authenticate", AuthGrpc.getAuthenticateMethod());
    add("auth/status", AuthGrpc.getAuthStatusMethod());
    add("lock/lock", LockGrpc.getLockMethod());
    add("lock/unlock", LockGrpc.getUnlockMethod());
    add("election/campaign", ElectionGrpc.getCampaignMethod());
    add("election/proclaim", ElectionGrpc.getProclaimMethod());
    add("election/leader", ElectionGrpc.getLeaderMethod());
    add("election/observe", ElectionGrpc.getObserveMethod());
    add("election/resign", ElectionGrpc.getResignMethod());
  }

  private void addUserCalls() {
    add("auth/enable", AuthGrpc.getAuthEnableMethod());
    add("auth/disable", AuthGrpc.getAuthDisableMethod());
    add("auth/user/add", AuthGrpc.getUserAddMethod());
    add("auth/user/get", AuthGrpc.getUserGetMethod());
    add("auth/user/list", AuthGrpc.getUserListMethod());
    add("auth/user/delete", AuthGrpc.getUserDeleteMethod());
    add("auth/user/changepw", AuthGrpc.getUserChangePasswordMethod());
    add("auth/user/grant", AuthGrpc.getUserGrantRoleMethod());
    add("auth/user/revoke", AuthGrpc.getUserRevokeRoleMethod());
    add("auth/role/add", AuthGrpc.getRoleAddMethod());
    add("auth/role/get", AuthGrpc.getRoleGetMethod());
    add("auth/role/list", AuthGrpc.getRoleListMethod());
    add("auth/role/delete", AuthGrpc.getRoleDeleteMethod());
    add("auth/role/grant", AuthGrpc.getRoleGrantPermissionMethod());
    add("auth/role/revoke", AuthGrpc.getRoleRevokePermissionMethod());
  }

  private void add(String path, MethodDescriptor<? extends Message, ? extends Message> method) {
    Route route = new Route.Rpc(method);
    routes.post("/v3/" + path, route).post("/v3beta/" + path, route);
  }

  private void addPages(Route.Resource health) {
    String versions =
        JsonNodeFactory.instance
            .objectNode()
            .put("etcdserver", EtcdHeaders.VERSION)
            .put("etcdcluster", EtcdHeaders.MINOR_VERSION)
            .put("storage", EtcdHeaders.MINOR_VERSION)
            .toString();
    Route.Resource ready = head -> CompletableFuture.completedFuture(ready());
    routes
        .get("/version", Route.Resource.of(Reply.json(200, Bytes.utf8(versions))))
        .get("/health", health)
        .get("/livez", Route.Resource.of(Reply.text(200, "ok")))
        .get("/readyz", ready);
  }

  private Reply ready() {
    return obstacle
        .get()
        .map(why -> Reply.text(503, "not ready: " + why))
        .orElseGet(() -> Reply.text(200, "ok"));
  }
}
