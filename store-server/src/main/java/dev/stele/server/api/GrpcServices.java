// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.transport.call.Role.BY_REQUEST;
import static dev.stele.server.transport.call.Role.CLUSTER_READER;
import static dev.stele.server.transport.call.Role.CLUSTER_WRITER;
import static dev.stele.server.transport.call.Role.KNOWN;
import static dev.stele.server.transport.call.Role.PEER;
import static dev.stele.server.transport.call.Trait.BATCHED;
import static dev.stele.server.transport.call.Trait.BULK;
import static dev.stele.server.transport.call.Trait.BY_RELAY;
import static dev.stele.server.transport.call.Trait.NOT_AT_RELAY;
import static dev.stele.server.transport.call.Trait.NOT_WHEN_FULL;
import static dev.stele.server.transport.call.Trait.PLAINTEXT;
import static dev.stele.server.transport.call.Trait.PROTECTED;
import static dev.stele.server.transport.call.Trait.TIMED;
import static dev.stele.server.transport.call.Trait.VIA_RELAY;
import static dev.stele.server.transport.call.Trait.WATCH;
import static dev.stele.server.transport.call.Trait.WHEN_CORRUPT;
import static dev.stele.server.transport.call.Trait.WHEN_DENIED;
import static dev.stele.server.transport.call.UnaryCall.Access.READ;
import static dev.stele.server.transport.call.UnaryCall.Access.WRITE;

import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.proto.peer.v1.EtcdRosterGrpc;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.MembersGrpc;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.TenantsGrpc;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.server.api.etcd.EtcdServices;
import dev.stele.server.api.grpc.AwaitApplied;
import dev.stele.server.api.grpc.BackupReports;
import dev.stele.server.api.grpc.ClaimsService;
import dev.stele.server.api.grpc.ClusterService;
import dev.stele.server.api.grpc.FactsService;
import dev.stele.server.api.grpc.LeaseKeepAlives;
import dev.stele.server.api.grpc.LeasesService;
import dev.stele.server.api.grpc.MembersService;
import dev.stele.server.api.grpc.OpenPipelines;
import dev.stele.server.api.grpc.PipelineService;
import dev.stele.server.api.grpc.ResponseHeaders;
import dev.stele.server.api.grpc.TenantsService;
import dev.stele.server.api.grpc.WatchService;
import dev.stele.server.api.grpc.WholeLists;
import dev.stele.server.api.grpc.parse.AppliedParser;
import dev.stele.server.common.Lazy;
import dev.stele.server.diagnostics.DiagnosticsService;
import dev.stele.server.peer.CheckpointSender;
import dev.stele.server.peer.NodeStatusReader;
import dev.stele.server.peer.PeerService;
import dev.stele.server.peer.RelayFeed;
import dev.stele.server.peer.RelayRoster;
import dev.stele.server.peer.WatcherReports;
import dev.stele.server.request.Readiness;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.CallTimes;
import dev.stele.server.transport.call.DefaultWait;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.Role;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.RpcTable;
import dev.stele.server.transport.call.ServiceBuilder;
import io.grpc.BindableService;
import io.grpc.ServiceDescriptor;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.protobuf.services.ProtoReflectionService;
import io.grpc.protobuf.services.ProtoReflectionServiceV1;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;

/**
 * The table of all RPCs. Each row has a method, who may call it, its access, its handler and its
 * {@link Trait}s, in addition to those of its service.
 */
final class GrpcServices implements AutoCloseable {
  /** What peers and clients call during a failover, when loading classes would prolong it. */
  private static final List<String> FAILOVER_SERVICES =
      List.of(
          PeerGrpc.SERVICE_NAME,
          ClusterGrpc.SERVICE_NAME,
          PipelineGrpc.SERVICE_NAME,
          FactsGrpc.SERVICE_NAME,
          LeasesGrpc.SERVICE_NAME,
          WatchGrpc.SERVICE_NAME,
          MembersGrpc.SERVICE_NAME,
          ClaimsGrpc.SERVICE_NAME);

  final LeaseKeepAlives keepAlives;
  final OpenPipelines pipelines = new OpenPipelines();

  final NodeStatusReader statuses;
  final PeerClient peers;
  final Lazy<EtcdServices> etcd;
  final DiagnosticsService diagnostics;
  final RelayRoster relays;

  /** Renewals have their own connections, so that they never queue behind forwarded writes. */
  private final PeerClient renewalPeers;

  private final RequestLayer requests;
  private final ServerContext context;
  final CallRuntime runtime;
  private final RpcTable table = new RpcTable();
  private final BuiltInServices builtIn = new BuiltInServices(table);
  private final HealthStatusManager health;
  private final ScheduledExecutorService timer;
  private final CheckpointSender checkpoints;

  GrpcServices(
      RequestLayer requests,
      ApiSettings settings,
      EventLoops loops,
      CallTimes times,
      HealthStatusManager health,
      Readiness readiness,
      ConnectionLimiter connections) {
    this.requests = requests;
    this.context = requests.context();

    this.health = health;
    this.timer = loops.timer();

    peers = new PeerClient(loops, context.ticker(), context.identity(), context.tls());
    renewalPeers = new PeerClient(loops, context.ticker(), context.identity(), context.tls());
    runtime = new CallRuntime(context.ticker(), context.faults(), peers, requests.timing(), times);
    statuses = new NodeStatusReader(requests, peers, readiness, settings, timer);
    diagnostics =
        new DiagnosticsService(
            requests, new ResponseHeaders(context), peers, statuses, connections);

    keepAlives = new LeaseKeepAlives(context, new ResponseHeaders(context), renewalPeers, timer);

    checkpoints = new CheckpointSender(context);
    relays = new RelayRoster(context);
    etcd = new Lazy<>(() -> new EtcdServices(requests, runtime, statuses, timer, settings));
  }

  /** Fills the table. Call it once. */
  RpcTable table() {
    ResponseHeaders headers = new ResponseHeaders(context);
    FactsService facts = new FactsService(headers, requests.writes(), requests.reads());
    RelayFeed feed = new RelayFeed(context, requests.readers());
    table
        .add(FactsGrpc.SERVICE_NAME, () -> facts(facts))
        .add(PipelineGrpc.SERVICE_NAME, () -> pipeline(facts))
        .add(
            MaintenanceGrpc.SERVICE_NAME,
            () -> maintenance(facts, new BackupReports(requests, headers, peers)))
        .add(
            ClusterGrpc.SERVICE_NAME,
            () -> cluster(new ClusterService(requests, headers, statuses)))
        .add(PeerGrpc.SERVICE_NAME, () -> peer(feed))
        .add(EtcdPeerGrpc.SERVICE_NAME, this::etcdPeer)
        .add(EtcdRosterGrpc.SERVICE_NAME, this::etcdRoster)
        .add(DiagnosticsGrpc.SERVICE_NAME, this::diagnostics)
        .add(WatchGrpc.SERVICE_NAME, () -> watch(headers))
        .add(LeasesGrpc.SERVICE_NAME, () -> leases(new LeasesService(requests, headers)))
        .add(MembersGrpc.SERVICE_NAME, () -> members(new MembersService(requests, headers)))
        .add(ClaimsGrpc.SERVICE_NAME, () -> claims(new ClaimsService(headers, requests.writes())))
        .add(TenantsGrpc.SERVICE_NAME, () -> tenants(new TenantsService(headers, requests.reads())))
        .add(
            HealthGrpc.SERVICE_NAME,
            () ->
                builtIn.rows(
                    health.getHealthService(), Role.ANYBODY, PROTECTED, PLAINTEXT, WHEN_CORRUPT))
        .add(
            ServerReflectionGrpc.SERVICE_NAME,
            () -> builtIn.rows(ProtoReflectionServiceV1.newInstance(), KNOWN, WHEN_CORRUPT))
        .add(
            io.grpc.reflection.v1alpha.ServerReflectionGrpc.SERVICE_NAME,
            () -> builtIn.rows(olderReflection(), KNOWN, WHEN_CORRUPT));
    if (context.nodes().size() != 1) {
      FAILOVER_SERVICES.forEach(table::load);
      etcd.ifCreated(any -> table.load(EtcdPeerGrpc.SERVICE_NAME));
    }
    return table;
  }

  private ServiceBuilder service(ServiceDescriptor descriptor, Rpc.Option... options) {
    builtIn.reflect(descriptor);
    return new ServiceBuilder(descriptor, runtime, options);
  }

  /** {@code grpc_cli} supports no newer version. */
  @SuppressWarnings("deprecation") // The newer version is served too.
  private static BindableService olderReflection() {
    return ProtoReflectionService.newInstance();
  }

  private List<Rpc> facts(FactsService facts) {
    return service(FactsGrpc.getServiceDescriptor(), TIMED, VIA_RELAY)
        .add(FactsGrpc.getPutMethod(), BY_REQUEST, WRITE, facts::put, BATCHED)
        .add(FactsGrpc.getDeleteMethod(), BY_REQUEST, WRITE, facts::delete, BATCHED)
        .add(FactsGrpc.getTxnMethod(), BY_REQUEST, WRITE, facts::txn, BATCHED)
        .add(FactsGrpc.getGetMethod(), BY_REQUEST, READ, facts::get)
        .add(FactsGrpc.getListMethod(), BY_REQUEST, READ, WholeLists.facts(facts::list))
        .add(FactsGrpc.getFindMethod(), BY_REQUEST, READ, WholeLists.matches(facts::find))
        .add(FactsGrpc.getHistoryMethod(), BY_REQUEST, READ, WholeLists.history(facts::history))
        .add(FactsGrpc.getRevisionMethod(), KNOWN, READ, facts::revision)
        .build();
  }

  private List<Rpc> pipeline(FactsService facts) {
    PipelineService pipeline =
        new PipelineService(facts, table.load(FactsGrpc.SERVICE_NAME), runtime, pipelines);
    return service(PipelineGrpc.getServiceDescriptor())
        .addStream(PipelineGrpc.getExchangeMethod(), KNOWN, pipeline)
        .build();
  }

  private List<Rpc> maintenance(FactsService facts, BackupReports backups) {
    return service(MaintenanceGrpc.getServiceDescriptor(), NOT_AT_RELAY)
        .add(MaintenanceGrpc.getCompactMethod(), CLUSTER_WRITER, WRITE, facts::compact)
        .add(MaintenanceGrpc.getReportBackupMethod(), BY_REQUEST, READ, backups::report, VIA_RELAY)
        .build();
  }

  private List<Rpc> cluster(ClusterService cluster) {
    return service(ClusterGrpc.getServiceDescriptor(), PROTECTED)
        .add(ClusterGrpc.getStatusMethod(), CLUSTER_READER, READ, cluster::status, WHEN_CORRUPT)
        // Clients would conclude from its response that a corrupt or full node is serving.
        .add(ClusterGrpc.getHelloMethod(), KNOWN, READ, cluster::hello, NOT_WHEN_FULL)
        .add(
            ClusterGrpc.getWhoAmIMethod(),
            BY_REQUEST,
            READ,
            cluster::whoAmI,
            WHEN_CORRUPT,
            VIA_RELAY)
        .add(
            ClusterGrpc.getHashMethod(),
            CLUSTER_READER,
            READ,
            cluster::hash,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            ClusterGrpc.getAddNodeMethod(),
            CLUSTER_WRITER,
            WRITE,
            cluster::addNode,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            ClusterGrpc.getPromoteNodeMethod(),
            CLUSTER_WRITER,
            WRITE,
            cluster::promoteNode,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            ClusterGrpc.getRemoveNodeMethod(),
            CLUSTER_WRITER,
            WRITE,
            cluster::removeNode,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            ClusterGrpc.getTransferLeadershipMethod(),
            CLUSTER_WRITER,
            WRITE,
            cluster::transferLeadership,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            ClusterGrpc.getRaiseLevelMethod(),
            CLUSTER_WRITER,
            WRITE,
            cluster::raiseLevel,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .build();
  }

  private List<Rpc> diagnostics() {
    return service(DiagnosticsGrpc.getServiceDescriptor())
        .add(
            DiagnosticsGrpc.getFindingsMethod(),
            CLUSTER_READER,
            READ,
            diagnostics::findings,
            PROTECTED,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            DiagnosticsGrpc.getInspectMethod(),
            CLUSTER_READER,
            READ,
            diagnostics::inspect,
            PROTECTED,
            WHEN_CORRUPT,
            NOT_AT_RELAY)
        .add(
            DiagnosticsGrpc.getSlowMethod(),
            CLUSTER_READER,
            READ,
            diagnostics::slow,
            PROTECTED,
            WHEN_CORRUPT)
        .add(
            DiagnosticsGrpc.getClientsMethod(),
            CLUSTER_READER,
            READ,
            diagnostics::clients,
            PROTECTED,
            WHEN_CORRUPT)
        .add(DiagnosticsGrpc.getTimelineMethod(), CLUSTER_READER, READ, diagnostics::timeline)
        .add(
            DiagnosticsGrpc.getDumpMethod(),
            CLUSTER_READER,
            READ,
            diagnostics::dump,
            PROTECTED,
            WHEN_CORRUPT)
        .add(
            DiagnosticsGrpc.getCheckStepMethod(),
            Role.ADMIN,
            READ,
            diagnostics::checkStep,
            PROTECTED,
            NOT_AT_RELAY)
        .build();
  }

  private List<Rpc> watch(ResponseHeaders headers) {
    WatchService watches = new WatchService(context, headers);
    AwaitApplied applied = new AwaitApplied(requests, headers, peers, timer);
    return service(WatchGrpc.getServiceDescriptor())
        .addStream(WatchGrpc.getWatchMethod(), BY_REQUEST, watches, WATCH)
        .add(WatchGrpc.getAwaitAppliedMethod(), BY_REQUEST, READ, applied::awaitApplied, VIA_RELAY)
        .build();
  }

  private List<Rpc> leases(LeasesService leases) {
    DefaultWait queued =
        DefaultWait.plus(AcquireLeaseRequest.class, AcquireLeaseRequest::getWaitMillis);
    return service(LeasesGrpc.getServiceDescriptor(), TIMED, VIA_RELAY)
        .add(LeasesGrpc.getAcquireMethod(), BY_REQUEST, WRITE, leases::acquire, queued)
        .add(LeasesGrpc.getReleaseMethod(), BY_REQUEST, WRITE, leases::release)
        .add(LeasesGrpc.getHandOverMethod(), BY_REQUEST, WRITE, leases::handOver)
        .add(LeasesGrpc.getRenewMethod(), BY_REQUEST, WRITE, leases::renew, PROTECTED)
        // A relay merges the renewals of its clients onto one stream, under its own permissions.
        .addStream(LeasesGrpc.getKeepAliveMethod(), BY_REQUEST, keepAlives, PROTECTED, BY_RELAY)
        .add(LeasesGrpc.getGetLeaseMethod(), BY_REQUEST, READ, leases::get)
        .add(LeasesGrpc.getListLeasesMethod(), BY_REQUEST, READ, WholeLists.leases(leases::list))
        .build();
  }

  private List<Rpc> members(MembersService members) {
    return service(MembersGrpc.getServiceDescriptor(), TIMED, VIA_RELAY)
        .add(MembersGrpc.getRegisterMethod(), BY_REQUEST, WRITE, members::register)
        .add(MembersGrpc.getReportMethod(), BY_REQUEST, WRITE, members::report)
        .add(MembersGrpc.getDeregisterMethod(), BY_REQUEST, WRITE, members::deregister)
        .add(
            MembersGrpc.getListMembersMethod(), BY_REQUEST, READ, WholeLists.members(members::list))
        .build();
  }

  private List<Rpc> claims(ClaimsService claims) {
    return service(ClaimsGrpc.getServiceDescriptor(), TIMED, VIA_RELAY)
        .add(ClaimsGrpc.getNextMethod(), BY_REQUEST, WRITE, claims::next)
        .add(ClaimsGrpc.getTakeoverMethod(), BY_REQUEST, WRITE, claims::takeover)
        .add(ClaimsGrpc.getDrainMethod(), BY_REQUEST, WRITE, claims::drain)
        .add(ClaimsGrpc.getReleaseMethod(), BY_REQUEST, WRITE, claims::release)
        .build();
  }

  private List<Rpc> tenants(TenantsService tenants) {
    return service(TenantsGrpc.getServiceDescriptor())
        .add(TenantsGrpc.getListMethod(), KNOWN, READ, tenants::list)
        .build();
  }

  private List<Rpc> peer(RelayFeed feed) {
    WatcherReports watchers =
        new WatcherReports(
            context.namedWatchers(),
            context.ticker(),
            requests.readers(),
            timer,
            AppliedParser::filter);
    PeerService peer = new PeerService(context, statuses, watchers);
    return service(PeerGrpc.getServiceDescriptor(), WHEN_CORRUPT)
        .add(PeerGrpc.getConfirmTermMethod(), PEER, READ, peer::confirmTerm)
        .add(PeerGrpc.getConfirmedIndexMethod(), PEER, READ, peer::confirmedIndex, BY_RELAY)
        .add(PeerGrpc.getNodeMethod(), PEER, READ, peer::node, BY_RELAY)
        .add(PeerGrpc.getStateHashMethod(), PEER, READ, peer::stateHash)
        .add(PeerGrpc.getWatchersMethod(), PEER, READ, peer::watchers)
        .add(PeerGrpc.getCallersMethod(), PEER, READ, diagnostics::callers)
        // A node learns from it that it was removed, and stops.
        .add(PeerGrpc.getBelongingMethod(), PEER, READ, peer::belonging, WHEN_DENIED)
        .add(PeerGrpc.getEntriesMethod(), PEER, READ, feed::entries, BY_RELAY, BULK)
        .add(PeerGrpc.getRegisterRelayMethod(), PEER, WRITE, relays::register, BY_RELAY)
        .add(PeerGrpc.getOpenCheckpointMethod(), PEER, READ, checkpoints::open, BY_RELAY)
        .addStream(PeerGrpc.getReadCheckpointMethod(), PEER, checkpoints, BY_RELAY)
        .build();
  }

  private List<Rpc> etcdRoster() {
    return service(EtcdRosterGrpc.getServiceDescriptor(), PLAINTEXT)
        .add(EtcdRosterGrpc.getListMethod(), Role.ANYBODY, READ, etcd.get().members()::roster)
        .build();
  }

  private List<Rpc> etcdPeer() {
    return service(EtcdPeerGrpc.getServiceDescriptor())
        .add(
            EtcdPeerGrpc.getForwardMethod(),
            PEER,
            WRITE,
            etcd.get().leader()::forwarded,
            TIMED,
            BATCHED,
            VIA_RELAY)
        .add(EtcdPeerGrpc.getMemberMethod(), PEER, READ, etcd.get().members()::own)
        .build();
  }

  /** Ends the calls that would not finish on their own: streams, and calls waiting for a leader. */
  void endLongCalls() {
    requests.stopWaiting();
    keepAlives.close();
    etcd.ifCreated(EtcdServices::endLongCalls);
    pipelines.close();
  }

  /** Closes the connections to other nodes. All calls must have ended. */
  @Override
  public void close() {
    checkpoints.close();
    peers.close();
    renewalPeers.close();
  }
}
