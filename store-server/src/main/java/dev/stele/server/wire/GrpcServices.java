// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.MembersGrpc;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.server.admission.DiskSpaceGuard;
import dev.stele.server.admission.MemberReports;
import dev.stele.server.admission.WriteAdmission;
import dev.stele.server.common.LowPriorityExecutor;
import dev.stele.server.wire.call.ApiSettings;
import dev.stele.server.wire.call.BadRequestInterceptor;
import dev.stele.server.wire.call.CallRuntime;
import dev.stele.server.wire.call.CallTimes;
import dev.stele.server.wire.call.EventLoops;
import dev.stele.server.wire.call.InFlightLimit;
import dev.stele.server.wire.call.Readers;
import dev.stele.server.wire.call.RequestLimits;
import dev.stele.server.wire.call.ServiceBuilder;
import dev.stele.server.wire.call.UnaryCall.Access;
import dev.stele.server.wire.route.LeaderCall;
import dev.stele.server.wire.route.LeaderCall.LeaderRetry;
import dev.stele.server.wire.route.PeerClient;
import dev.stele.server.wire.route.ReadExecutor;
import dev.stele.server.wire.route.ResponseHeaders;
import dev.stele.server.wire.route.ServerContext;
import dev.stele.server.wire.route.WriteRouter;
import dev.stele.server.wire.service.AwaitApplied;
import dev.stele.server.wire.service.BackupReports;
import dev.stele.server.wire.service.CheckpointSender;
import dev.stele.server.wire.service.ClaimsService;
import dev.stele.server.wire.service.ClusterService;
import dev.stele.server.wire.service.FactsService;
import dev.stele.server.wire.service.LeaseKeepAlives;
import dev.stele.server.wire.service.LeasesService;
import dev.stele.server.wire.service.MembersService;
import dev.stele.server.wire.service.NodeStatusReader;
import dev.stele.server.wire.service.OpenPipelines;
import dev.stele.server.wire.service.PeerService;
import dev.stele.server.wire.service.PipelineService;
import dev.stele.server.wire.service.SlowWatchLimiter;
import dev.stele.server.wire.service.WatchService;
import dev.stele.server.wire.service.WatcherReports;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.protobuf.services.ProtoReflectionService;
import io.grpc.protobuf.services.ProtoReflectionServiceV1;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;

/**
 * Everything that the API listener serves, with the threads and the connections to other nodes that
 * it needs.
 */
final class GrpcServices implements AutoCloseable {
  final LeaseKeepAlives keepAlives;
  final OpenPipelines pipelines = new OpenPipelines();
  final SlowWatchLimiter watchLimiter;
  final NodeStatusReader statuses;
  final DiskSpaceGuard disks;
  final ThreadPoolExecutor readers;
  final PeerClient peers;

  /** Renewals have their own connections, so that they never queue behind forwarded writes. */
  private final PeerClient renewalPeers;

  private final ServerContext context;
  private final RequestLimits limits;
  private final CallTimes times;
  private final HealthStatusManager health;
  private final ScheduledExecutorService timer;
  private final LeaderRetry leaderRetry;
  private final CheckpointSender checkpoints;
  private final LowPriorityExecutor pageReaders =
      new LowPriorityExecutor("stele-page-reader", ApiSettings.READS_MAX);
  private final LowPriorityExecutor longReaders =
      new LowPriorityExecutor("stele-long-reader", ApiSettings.READS_MAX);
  private final ThreadPoolExecutor checker =
      Readers.start("stele-checker-", 1, WriteRouter.CHECKS_MAX);

  GrpcServices(
      ServerContext context,
      ApiSettings settings,
      EventLoops loops,
      CallTimes times,
      HealthStatusManager health,
      Readiness readiness) {
    this.context = context;
    this.limits = settings.limits();
    this.times = times;
    this.health = health;
    this.timer = loops.timer();
    readers = Readers.start(settings.readers());
    peers = new PeerClient(loops, context.ticker(), context.identity(), context.tls());
    renewalPeers = new PeerClient(loops, context.ticker(), context.identity(), context.tls());
    leaderRetry = new LeaderRetry(timer);
    statuses = new NodeStatusReader(context, peers, readiness, readers);
    disks = new DiskSpaceGuard(context.selfId(), context.alarms(), context.ticker());
    keepAlives = new LeaseKeepAlives(context, new ResponseHeaders(context), renewalPeers, timer);
    watchLimiter = new SlowWatchLimiter(limits.replyBytes(), context.ticker(), context.meters());
    checkpoints = new CheckpointSender(context);
  }

  List<ServerServiceDefinition> all() {
    InFlightLimit replies = new InFlightLimit(Integer.MAX_VALUE, limits.replyBytes());
    CallRuntime runtime = new CallRuntime(context.ticker(), context.faults(), replies);
    ResponseHeaders headers = new ResponseHeaders(context);
    LeaderCall.Dependencies leader =
        new LeaderCall.Dependencies(context, headers, peers, leaderRetry);
    WriteAdmission admission =
        new WriteAdmission(context.store(), context.ticker(), disks, limits.replyBytes());
    WriteRouter writes = new WriteRouter(leader, admission, readers, checker);
    ReadExecutor reads =
        new ReadExecutor(context, headers, readers, pageReaders, longReaders, replies);
    FactsService facts = new FactsService(headers, writes, reads);
    AwaitApplied applied =
        new AwaitApplied(leader, reads, readers, timer, replies, limits.replyBytes());
    WatcherReports watchers =
        new WatcherReports(context.namedWatchers(), context.ticker(), readers, timer);
    MemberReports reports =
        new MemberReports(context.log(), context.reports(), context.ticker(), context.meters());
    return List.of(
        facts(runtime, facts),
        pipeline(runtime, new PipelineService(facts, runtime, times, pipelines)),
        maintenance(runtime, facts, new BackupReports(leader, reads.rights(), readers)),
        cluster(runtime, new ClusterService(leader, writes, statuses)),
        peer(runtime, new PeerService(context, statuses, watchers)),
        watch(runtime, new WatchService(context, headers, watchLimiter), applied),
        leases(runtime, new LeasesService(leader, writes, reads)),
        members(runtime, new MembersService(leader, writes, reads, reports)),
        claims(runtime, new ClaimsService(headers, writes)),
        BadRequestInterceptor.guarded(health.getHealthService().bindService()),
        BadRequestInterceptor.guarded(ProtoReflectionServiceV1.newInstance().bindService()),
        BadRequestInterceptor.guarded(olderReflection()));
  }

  /** {@code grpc_cli} knows no newer version. */
  @SuppressWarnings("deprecation") // The newer version is served too.
  private static ServerServiceDefinition olderReflection() {
    return ProtoReflectionService.newInstance().bindService();
  }

  private static ServerServiceDefinition facts(CallRuntime runtime, FactsService facts) {
    return new ServiceBuilder(FactsGrpc.getServiceDescriptor(), runtime)
        .add(FactsGrpc.getPutMethod(), Access.WRITE, facts::put)
        .add(FactsGrpc.getDeleteMethod(), Access.WRITE, facts::delete)
        .add(FactsGrpc.getTxnMethod(), Access.WRITE, facts::txn)
        .add(FactsGrpc.getGetMethod(), Access.READ, facts::get)
        .add(FactsGrpc.getListMethod(), Access.READ, facts::list)
        .add(FactsGrpc.getHistoryMethod(), Access.READ, facts::history)
        .build();
  }

  private static ServerServiceDefinition pipeline(CallRuntime runtime, PipelineService pipeline) {
    return new ServiceBuilder(PipelineGrpc.getServiceDescriptor(), runtime)
        .addStream(PipelineGrpc.getExchangeMethod(), pipeline)
        .build();
  }

  private static ServerServiceDefinition maintenance(
      CallRuntime runtime, FactsService facts, BackupReports backups) {
    return new ServiceBuilder(MaintenanceGrpc.getServiceDescriptor(), runtime)
        .add(MaintenanceGrpc.getCompactMethod(), Access.WRITE, facts::compact)
        .add(MaintenanceGrpc.getReportBackupMethod(), Access.READ, backups::report)
        .build();
  }

  private static ServerServiceDefinition cluster(CallRuntime runtime, ClusterService cluster) {
    return new ServiceBuilder(ClusterGrpc.getServiceDescriptor(), runtime)
        .add(ClusterGrpc.getStatusMethod(), Access.READ, cluster::status)
        .add(ClusterGrpc.getHelloMethod(), Access.READ, cluster::hello)
        .add(ClusterGrpc.getWhoAmIMethod(), Access.READ, cluster::whoAmI)
        .add(ClusterGrpc.getHashMethod(), Access.READ, cluster::hash)
        .add(ClusterGrpc.getAddNodeMethod(), Access.WRITE, cluster::addNode)
        .add(ClusterGrpc.getPromoteNodeMethod(), Access.WRITE, cluster::promoteNode)
        .add(ClusterGrpc.getRemoveNodeMethod(), Access.WRITE, cluster::removeNode)
        .add(ClusterGrpc.getTransferLeadershipMethod(), Access.WRITE, cluster::transferLeadership)
        .add(ClusterGrpc.getRaiseLevelMethod(), Access.WRITE, cluster::raiseLevel)
        .build();
  }

  private static ServerServiceDefinition watch(
      CallRuntime runtime, WatchService watches, AwaitApplied applied) {
    return new ServiceBuilder(WatchGrpc.getServiceDescriptor(), runtime)
        .addStream(WatchGrpc.getWatchMethod(), watches)
        .add(WatchGrpc.getAwaitAppliedMethod(), Access.READ, applied::awaitApplied)
        .build();
  }

  private ServerServiceDefinition leases(CallRuntime runtime, LeasesService leases) {
    return new ServiceBuilder(LeasesGrpc.getServiceDescriptor(), runtime)
        .add(LeasesGrpc.getAcquireMethod(), Access.WRITE, leases::acquire)
        .add(LeasesGrpc.getReleaseMethod(), Access.WRITE, leases::release)
        .add(LeasesGrpc.getHandOverMethod(), Access.WRITE, leases::handOver)
        .add(LeasesGrpc.getRenewMethod(), Access.WRITE, leases::renew)
        .addStream(LeasesGrpc.getKeepAliveMethod(), keepAlives)
        .add(LeasesGrpc.getGetLeaseMethod(), Access.READ, leases::get)
        .add(LeasesGrpc.getListLeasesMethod(), Access.READ, leases::list)
        .build();
  }

  private static ServerServiceDefinition members(CallRuntime runtime, MembersService members) {
    return new ServiceBuilder(MembersGrpc.getServiceDescriptor(), runtime)
        .add(MembersGrpc.getRegisterMethod(), Access.WRITE, members::register)
        .add(MembersGrpc.getReportMethod(), Access.WRITE, members::report)
        .add(MembersGrpc.getDeregisterMethod(), Access.WRITE, members::deregister)
        .add(MembersGrpc.getListMembersMethod(), Access.READ, members::list)
        .build();
  }

  private static ServerServiceDefinition claims(CallRuntime runtime, ClaimsService claims) {
    return new ServiceBuilder(ClaimsGrpc.getServiceDescriptor(), runtime)
        .add(ClaimsGrpc.getNextMethod(), Access.WRITE, claims::next)
        .add(ClaimsGrpc.getTakeoverMethod(), Access.WRITE, claims::takeover)
        .add(ClaimsGrpc.getDrainMethod(), Access.WRITE, claims::drain)
        .add(ClaimsGrpc.getReleaseMethod(), Access.WRITE, claims::release)
        .build();
  }

  private ServerServiceDefinition peer(CallRuntime runtime, PeerService peer) {
    return new ServiceBuilder(PeerGrpc.getServiceDescriptor(), runtime)
        .add(PeerGrpc.getConfirmTermMethod(), Access.READ, peer::confirmTerm)
        .add(PeerGrpc.getConfirmedIndexMethod(), Access.READ, peer::confirmedIndex)
        .add(PeerGrpc.getNodeMethod(), Access.READ, peer::node)
        .add(PeerGrpc.getStateHashMethod(), Access.READ, peer::stateHash)
        .add(PeerGrpc.getWatchersMethod(), Access.READ, peer::watchers)
        .add(PeerGrpc.getBelongingMethod(), Access.READ, peer::belonging)
        .add(PeerGrpc.getOpenCheckpointMethod(), Access.READ, checkpoints::open)
        .addStream(PeerGrpc.getReadCheckpointMethod(), checkpoints)
        .build();
  }

  /** Ends what would not end by itself: streams, and calls that wait for a leader. */
  void endLongCalls() {
    leaderRetry.stop();
    keepAlives.close();
    pipelines.close();
  }

  /** Stops the threads. All calls must have ended. */
  @Override
  public void close() {
    checkpoints.close();
    peers.close();
    renewalPeers.close();
    Readers.stop(checker);
    Readers.stop(pageReaders);
    Readers.stop(longReaders);
    Readers.stop(readers);
  }
}
