// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.transport.call.Role.BY_REQUEST;
import static dev.stele.server.transport.call.Role.CLUSTER_READER;
import static dev.stele.server.transport.call.Role.CLUSTER_WRITER;
import static dev.stele.server.transport.call.Role.KNOWN;
import static dev.stele.server.transport.call.Role.PEER;
import static dev.stele.server.transport.call.UnaryCall.Access.READ;
import static dev.stele.server.transport.call.UnaryCall.Access.WRITE;

import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.proto.peer.v1.EtcdRosterGrpc;
import dev.stele.proto.peer.v1.PeerGrpc;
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
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.Role;
import dev.stele.server.transport.call.ServiceBuilder;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.protobuf.services.ProtoReflectionService;
import io.grpc.protobuf.services.ProtoReflectionServiceV1;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.regex.Pattern;

/** The table of all RPCs: each row has a method, who may call it, its access and its handler. */
final class GrpcServices implements AutoCloseable {
  private static final Pattern PROTECTED_METHODS =
      Pattern.compile(
          ".*\\.((Cluster|Diagnostics|Health)/.*|Leases/(Renew|KeepAlive)|Lease/LeaseKeepAlive"
              + "|Maintenance/(Status|Alarm|MoveLeader))");

  /** Only registered methods are looked up. */
  private static final Map<String, Boolean> PROTECTED = new ConcurrentHashMap<>();

  final LeaseKeepAlives keepAlives;
  final OpenPipelines pipelines = new OpenPipelines();

  final NodeStatusReader statuses;
  final PeerClient peers;
  final EtcdServices etcd;
  final DiagnosticsService diagnostics;
  final RelayRoster relays;

  /** What each method requires, by its full name. Filled by {@link #all}. */
  final Map<String, Role> roles = new HashMap<>();

  /** Renewals have their own connections, so that they never queue behind forwarded writes. */
  private final PeerClient renewalPeers;

  private final RequestLayer requests;
  private final ServerContext context;
  final CallRuntime runtime;
  private final List<ServerServiceDefinition> all = new ArrayList<>();
  private final CallTimes times;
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

    this.times = times;
    this.health = health;
    this.timer = loops.timer();

    peers = new PeerClient(loops, context.ticker(), context.identity(), context.tls());
    renewalPeers = new PeerClient(loops, context.ticker(), context.identity(), context.tls());
    runtime = new CallRuntime(context.ticker(), context.faults(), peers, requests.timing(), times);
    statuses = new NodeStatusReader(context, peers, readiness, requests.readers(), settings);
    diagnostics = new DiagnosticsService(requests, peers, statuses, connections);

    keepAlives = new LeaseKeepAlives(context, new ResponseHeaders(context), renewalPeers, timer);

    checkpoints = new CheckpointSender(context);
    relays = new RelayRoster(context);
    etcd = new EtcdServices(requests, runtime, statuses, timer, settings);
  }

  List<ServerServiceDefinition> all() {
    ResponseHeaders headers = new ResponseHeaders(context);
    FactsService facts = new FactsService(headers, requests.writes(), requests.reads());
    AwaitApplied applied = new AwaitApplied(requests, headers, peers, timer);
    WatcherReports watchers =
        new WatcherReports(context.namedWatchers(), context.ticker(), requests.readers(), timer);
    ReflectedServices reflected = new ReflectedServices(all);
    Collections.addAll(
        all,
        facts(facts),
        pipeline(new PipelineService(facts, runtime, times, pipelines)),
        maintenance(facts, new BackupReports(requests, headers, peers)),
        cluster(new ClusterService(requests, headers, statuses)),
        peer(new PeerService(context, statuses, watchers)),
        etcdPeer(),
        etcdRoster(),
        diagnostics(),
        watch(new WatchService(context, headers), applied),
        leases(new LeasesService(requests, headers)),
        members(new MembersService(requests, headers)),
        claims(new ClaimsService(headers, requests.writes())),
        tenants(new TenantsService(headers, requests.reads())),
        builtIn(health.getHealthService().bindService(), Role.ANYBODY),
        builtIn(
            ServerInterceptors.intercept(ProtoReflectionServiceV1.newInstance(), reflected), KNOWN),
        builtIn(ServerInterceptors.intercept(olderReflection(), reflected), KNOWN));
    return List.copyOf(all);
  }

  /** Whether {@code method} may use the protected memory: renewals, status and administration. */
  static boolean isProtected(String method) {
    return PROTECTED.computeIfAbsent(method, name -> PROTECTED_METHODS.matcher(name).matches());
  }

  private ServiceBuilder service(ServiceDescriptor descriptor) {
    return new ServiceBuilder(descriptor, runtime, roles);
  }

  /** A service that gRPC implements. */
  private ServerServiceDefinition builtIn(ServerServiceDefinition service, Role role) {
    service
        .getServiceDescriptor()
        .getMethods()
        .forEach(method -> roles.put(method.getFullMethodName(), role));
    return service;
  }

  /** {@code grpc_cli} supports no newer version. */
  @SuppressWarnings("deprecation") // The newer version is served too.
  private static ServerServiceDefinition olderReflection() {
    return ProtoReflectionService.newInstance().bindService();
  }

  private ServerServiceDefinition facts(FactsService facts) {
    return service(FactsGrpc.getServiceDescriptor())
        .add(FactsGrpc.getPutMethod(), BY_REQUEST, WRITE, facts::put)
        .add(FactsGrpc.getDeleteMethod(), BY_REQUEST, WRITE, facts::delete)
        .add(FactsGrpc.getTxnMethod(), BY_REQUEST, WRITE, facts::txn)
        .add(FactsGrpc.getGetMethod(), BY_REQUEST, READ, facts::get)
        .add(FactsGrpc.getListMethod(), BY_REQUEST, READ, facts::list)
        .add(FactsGrpc.getHistoryMethod(), BY_REQUEST, READ, facts::history)
        .build();
  }

  private ServerServiceDefinition pipeline(PipelineService pipeline) {
    return service(PipelineGrpc.getServiceDescriptor())
        .addStream(PipelineGrpc.getExchangeMethod(), KNOWN, pipeline)
        .build();
  }

  private ServerServiceDefinition maintenance(FactsService facts, BackupReports backups) {
    return service(MaintenanceGrpc.getServiceDescriptor())
        .add(MaintenanceGrpc.getCompactMethod(), CLUSTER_WRITER, WRITE, facts::compact)
        .add(MaintenanceGrpc.getReportBackupMethod(), BY_REQUEST, READ, backups::report)
        .build();
  }

  private ServerServiceDefinition cluster(ClusterService cluster) {
    return service(ClusterGrpc.getServiceDescriptor())
        .add(ClusterGrpc.getStatusMethod(), CLUSTER_READER, READ, cluster::status)
        .add(ClusterGrpc.getHelloMethod(), KNOWN, READ, cluster::hello)
        .add(ClusterGrpc.getWhoAmIMethod(), BY_REQUEST, READ, cluster::whoAmI)
        .add(ClusterGrpc.getHashMethod(), CLUSTER_READER, READ, cluster::hash)
        .add(ClusterGrpc.getAddNodeMethod(), CLUSTER_WRITER, WRITE, cluster::addNode)
        .add(ClusterGrpc.getPromoteNodeMethod(), CLUSTER_WRITER, WRITE, cluster::promoteNode)
        .add(ClusterGrpc.getRemoveNodeMethod(), CLUSTER_WRITER, WRITE, cluster::removeNode)
        .add(
            ClusterGrpc.getTransferLeadershipMethod(),
            CLUSTER_WRITER,
            WRITE,
            cluster::transferLeadership)
        .add(ClusterGrpc.getRaiseLevelMethod(), CLUSTER_WRITER, WRITE, cluster::raiseLevel)
        .build();
  }

  private ServerServiceDefinition diagnostics() {
    return service(DiagnosticsGrpc.getServiceDescriptor())
        .add(DiagnosticsGrpc.getFindingsMethod(), CLUSTER_READER, READ, diagnostics::findings)
        .add(DiagnosticsGrpc.getInspectMethod(), CLUSTER_READER, READ, diagnostics::inspect)
        .add(DiagnosticsGrpc.getSlowMethod(), CLUSTER_READER, READ, diagnostics::slow)
        .add(DiagnosticsGrpc.getClientsMethod(), CLUSTER_READER, READ, diagnostics::clients)
        .add(DiagnosticsGrpc.getTimelineMethod(), CLUSTER_READER, READ, diagnostics::timeline)
        .add(DiagnosticsGrpc.getDumpMethod(), CLUSTER_READER, READ, diagnostics::dump)
        .build();
  }

  private ServerServiceDefinition watch(WatchService watches, AwaitApplied applied) {
    return service(WatchGrpc.getServiceDescriptor())
        .addStream(WatchGrpc.getWatchMethod(), BY_REQUEST, watches)
        .add(WatchGrpc.getAwaitAppliedMethod(), BY_REQUEST, READ, applied::awaitApplied)
        .build();
  }

  private ServerServiceDefinition leases(LeasesService leases) {
    return service(LeasesGrpc.getServiceDescriptor())
        .add(LeasesGrpc.getAcquireMethod(), BY_REQUEST, WRITE, leases::acquire)
        .add(LeasesGrpc.getReleaseMethod(), BY_REQUEST, WRITE, leases::release)
        .add(LeasesGrpc.getHandOverMethod(), BY_REQUEST, WRITE, leases::handOver)
        .add(LeasesGrpc.getRenewMethod(), BY_REQUEST, WRITE, leases::renew)
        .addStream(LeasesGrpc.getKeepAliveMethod(), BY_REQUEST, keepAlives)
        .add(LeasesGrpc.getGetLeaseMethod(), BY_REQUEST, READ, leases::get)
        .add(LeasesGrpc.getListLeasesMethod(), BY_REQUEST, READ, leases::list)
        .build();
  }

  private ServerServiceDefinition members(MembersService members) {
    return service(MembersGrpc.getServiceDescriptor())
        .add(MembersGrpc.getRegisterMethod(), BY_REQUEST, WRITE, members::register)
        .add(MembersGrpc.getReportMethod(), BY_REQUEST, WRITE, members::report)
        .add(MembersGrpc.getDeregisterMethod(), BY_REQUEST, WRITE, members::deregister)
        .add(MembersGrpc.getListMembersMethod(), BY_REQUEST, READ, members::list)
        .build();
  }

  private ServerServiceDefinition claims(ClaimsService claims) {
    return service(ClaimsGrpc.getServiceDescriptor())
        .add(ClaimsGrpc.getNextMethod(), BY_REQUEST, WRITE, claims::next)
        .add(ClaimsGrpc.getTakeoverMethod(), BY_REQUEST, WRITE, claims::takeover)
        .add(ClaimsGrpc.getDrainMethod(), BY_REQUEST, WRITE, claims::drain)
        .add(ClaimsGrpc.getReleaseMethod(), BY_REQUEST, WRITE, claims::release)
        .build();
  }

  private ServerServiceDefinition tenants(TenantsService tenants) {
    return service(TenantsGrpc.getServiceDescriptor())
        .add(TenantsGrpc.getListMethod(), KNOWN, READ, tenants::list)
        .build();
  }

  private ServerServiceDefinition peer(PeerService peer) {
    RelayFeed feed = new RelayFeed(context, requests.readers());
    return service(PeerGrpc.getServiceDescriptor())
        .add(PeerGrpc.getConfirmTermMethod(), PEER, READ, peer::confirmTerm)
        .add(PeerGrpc.getConfirmedIndexMethod(), PEER, READ, peer::confirmedIndex)
        .add(PeerGrpc.getNodeMethod(), PEER, READ, peer::node)
        .add(PeerGrpc.getStateHashMethod(), PEER, READ, peer::stateHash)
        .add(PeerGrpc.getWatchersMethod(), PEER, READ, peer::watchers)
        .add(PeerGrpc.getBelongingMethod(), PEER, READ, peer::belonging)
        .add(PeerGrpc.getEntriesMethod(), PEER, READ, feed::entries)
        .add(PeerGrpc.getRegisterRelayMethod(), PEER, WRITE, relays::register)
        .add(PeerGrpc.getOpenCheckpointMethod(), PEER, READ, checkpoints::open)
        .addStream(PeerGrpc.getReadCheckpointMethod(), PEER, checkpoints)
        .build();
  }

  private ServerServiceDefinition etcdRoster() {
    return service(EtcdRosterGrpc.getServiceDescriptor())
        .add(EtcdRosterGrpc.getListMethod(), Role.ANYBODY, READ, etcd.members()::roster)
        .build();
  }

  private ServerServiceDefinition etcdPeer() {
    return service(EtcdPeerGrpc.getServiceDescriptor())
        .add(EtcdPeerGrpc.getForwardMethod(), PEER, WRITE, etcd.leader()::forwarded)
        .add(EtcdPeerGrpc.getMemberMethod(), PEER, READ, etcd.members()::own)
        .build();
  }

  /** Ends the calls that would not finish on their own: streams, and calls waiting for a leader. */
  void endLongCalls() {
    requests.stopWaiting();
    keepAlives.close();
    etcd.endLongCalls();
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
