// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.server.api.grpc.AppliedMetrics;
import dev.stele.server.common.IdleTimer;
import dev.stele.server.diagnostics.EtcdHealthPage;
import dev.stele.server.memory.Purpose;
import dev.stele.server.peer.ClusterAlarms;
import dev.stele.server.peer.LevelRaiser;
import dev.stele.server.peer.LevelSurvey;
import dev.stele.server.peer.PeerMonitor;
import dev.stele.server.peer.PeerProbe;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Network;
import dev.stele.server.port.PeerStateHashes;
import dev.stele.server.request.LeaderLink;
import dev.stele.server.request.Readiness;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.call.Authentication;
import dev.stele.server.transport.call.Authorization;
import dev.stele.server.transport.call.CallChecks;
import dev.stele.server.transport.call.CallTimes;
import dev.stele.server.transport.call.CallerTracking;
import dev.stele.server.transport.call.Revocations;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.RpcTable;
import dev.stele.server.transport.call.TokenCallers;
import dev.stele.server.transport.http.HttpRuntime;
import dev.stele.server.transport.http.Site;
import dev.stele.server.watch.WatcherRegistry;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.protobuf.services.HealthStatusManager;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The API listener. It serves gRPC to clients, and to the other nodes, which prove their identity.
 *
 * <p>A call runs on the event loop that reads it: to hand it to another thread would cost more than
 * most calls do.
 */
public final class ApiServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ApiServer.class);

  /**
   * Time for the last responses to reach their callers, after the grace period for calls in flight.
   */
  private static final Duration LAST_ANSWERS = Duration.ofMillis(500);

  private static final Duration HEALTH_EVERY = Duration.ofMillis(400);

  private static final Duration WATCHERS_SWEEP_EVERY = Duration.ofSeconds(1);
  private static final Duration DIAGNOSTICS_EVERY = Duration.ofSeconds(1);
  private static final Duration REVOCATIONS_SWEEP_EVERY = Duration.ofMillis(200);

  final Revocations revocations;
  private final ApiSettings settings;
  private final EventLoops loops;
  private final HealthStatusManager health = new HealthStatusManager();
  private final Readiness readiness;
  private final GrpcServices services;
  private final StoreStateCheck storeState;
  private final ModeKeeper mode;
  final ConnectionLimiter connections;

  private final AppliedMetrics appliedMetrics;
  private int port;
  private final HttpSites sites;
  private final EtcdHealthPage etcdHealth;
  private final RpcTable served;
  private final List<Rpc> etcdServices;
  private final IdleTimer timer;
  private volatile boolean serving;

  private ApiServer(ApiSettings settings, RequestLayer requests, Network network) {
    ServerContext context = requests.context();
    this.settings = settings;
    loops = new EventLoops("stele-api", settings.eventLoops());
    readiness = new Readiness(context);
    CallTimes times = new CallTimes(context.meters());
    connections =
        new ConnectionLimiter(
            context.selfId(),
            settings.maxConnections(),
            requests.memory(),
            context.tls(),
            loops.timer(),
            context.meters());
    connections.admins(() -> context.store().meta().authRevision() != 0);
    services = new GrpcServices(requests, settings, loops, times, health, readiness, connections);
    storeState =
        new StoreStateCheck(context, services.keepAlives, services.pipelines, requests.readers());
    mode = new ModeKeeper(requests, services.peers);
    appliedMetrics =
        new AppliedMetrics(
            context.meters(), context.namedWatchers(), () -> context.store().meta().revision());
    TokenCallers tokens = TokenCallers.of(context, connections.cryptography());
    revocations =
        new Revocations(
            context.store(), context.accesses(), tokens, connections, Clock.systemUTC());
    etcdServices = settings.etcd().isPresent() ? services.etcd.get().all() : List.of();
    served = services.table();
    CallChecks checks = checks(context, network, tokens, revocations);
    HttpRuntime runtime =
        new HttpRuntime(
            settings, services.runtime, checks, network, context.selfId(), requests.readers());
    etcdHealth = new EtcdHealthPage(context, services.statuses.alarms());
    sites = new HttpSites(requests, readiness, loops, connections, runtime);
    PeerMonitor peers = new PeerMonitor(context, services.statuses, requests.disks());
    timer =
        new PeriodicTasks()
            .every(REVOCATIONS_SWEEP_EVERY, revocations::sweep)
            .every(REVOCATIONS_SWEEP_EVERY, mode::tick)
            .every(HEALTH_EVERY, this::showHealth)
            .often(requests.memory()::isContended, requests::sweepMemory)
            .every(PeriodicTasks.TICK, requests.quota()::updateAlarm)
            .every(WATCHERS_SWEEP_EVERY, () -> sweepWatchers(context.namedWatchers()))
            .every(DIAGNOSTICS_EVERY, services.diagnostics::tick)
            .every(DIAGNOSTICS_EVERY, services.relays::retainLog)
            .often(services.keepAlives::hasStreams, services.keepAlives::sweep)
            .every(PeerMonitor.TICK, peers::tick)
            .every(PeerMonitor.TICK, () -> probeLeader(context))
            .start(loops.timer(), () -> isIdle(requests));
    connections.onInput(timer::resume);
  }

  /** Without peers, calls in flight or permissions, only a request can give the timer work. */
  private boolean isIdle(RequestLayer requests) {
    ServerContext context = requests.context();
    return serving
        && !context.accesses().floor().isAbove("open")
        && context.leadership().role() == Leadership.Role.LEADER
        && context.nodes().size() == 1
        && context.store().meta().authRevision() == 0
        && requests.memory().reservations(Purpose.CALL) == 0;
  }

  /**
   * Starts to listen.
   *
   * @param network lets tests cut links and pause nodes
   * @throws IOException when the address cannot be bound
   */
  public static ApiServer start(ApiSettings settings, RequestLayer requests, Network network)
      throws IOException {
    ApiServer api = new ApiServer(settings, requests, network);
    // gRPC reports a service as serving by default.
    api.showHealth(ServingStatus.NOT_SERVING);
    try {
      api.port = api.sites.api(settings, api.served);
    } catch (IOException e) {
      api.close();
      throw e;
    }

    return api;
  }

  /** Loads the messages of a client's first calls. */
  public static void preload() {
    var _ =
        List.of(
            HelloRequest.getDescriptor(),
            CallBatch.getDescriptor(),
            FactsGrpc.getServiceDescriptor());
  }

  private CallChecks checks(
      ServerContext context, Network network, TokenCallers tokens, Revocations revocations) {
    return CallChecks.of(
        new Authentication(
            context.identity(),
            context.membership()::waitsAt,
            peer -> connected(network, context.selfId(), peer),
            tokens,
            revocations),
        new Authorization(context.store(), context.readIndex(), context.accesses(), revocations),
        mode,
        context.membership().relay(),
        new CallerTracking(context),
        storeState);
  }

  /** A call needs both directions: one for the request, and one for the answer. */
  private static boolean connected(Network network, String self, String peer) {
    return network.delivers(peer, self) && network.delivers(self, peer);
  }

  private void probeLeader(ServerContext context) {
    readiness
        .link()
        .tick(leader -> PeerProbe.send(context, services.peers, leader, LeaderLink.PROBE_TIMEOUT));
  }

  private void sweepWatchers(WatcherRegistry named) {
    named.sweep();
    appliedMetrics.refresh();
  }

  private void showHealth() {
    storeState.sweep();
    showHealth(servingStatus(readiness));
  }

  /** Load balancers send no service name, which checks the whole server. */
  private void showHealth(ServingStatus status) {
    serving = status == ServingStatus.SERVING;
    health.setStatus(FactsGrpc.SERVICE_NAME, status);
    health.setStatus(HealthStatusManager.SERVICE_NAME_ALL_SERVICES, status);
  }

  private static ServingStatus servingStatus(Readiness readiness) {
    try {
      return readiness.obstacle().isEmpty() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    } catch (RuntimeException e) {
      // Rethrowing would stop the timer, and the health status would never be updated again.
      log.atError().setCause(e).log("the readiness check failed");
      return ServingStatus.NOT_SERVING;
    }
  }

  public Readiness readiness() {
    return readiness;
  }

  ClusterAlarms alarms() {
    return services.statuses.alarms();
  }

  public EtcdHealthPage etcdHealth() {
    return etcdHealth;
  }

  /** Asks all nodes for the hashes of their states. */
  public PeerStateHashes stateHashes() {
    return services.statuses;
  }

  /** Starts to raise the feature level, through this listener's connections to the other nodes. */
  public LevelRaiser raiseLevels(ServerContext context) {
    LevelRaiser raiser = LevelRaiser.start(context, new LevelSurvey(context, services.statuses));
    readiness.awaitLevel(raiser::obstacle);
    return raiser;
  }

  public int port() {
    return port;
  }

  /**
   * Opens an address of the etcd listener. It closes with this one.
   *
   * @param isPlaintext whether it is one of {@code etcd.plaintext}
   * @return its port
   * @throws IOException when the address cannot be bound
   */
  public int listenForEtcd(String host, int etcdPort, boolean isPlaintext) throws IOException {
    return sites.etcd(
        host, etcdPort, isPlaintext, etcdServices, etcdHealth, settings.etcd().orElseThrow());
  }

  /** Opens the JSON listener in the same way as the etcd listener. */
  public int listenForJson() throws IOException {
    return sites.json(settings.web().orElseThrow(), rpcs());
  }

  /** Opens a plaintext listener on a free port, and returns that. For tests of the transport. */
  int listen(Site site) throws IOException {
    return sites.listen("test", settings.host(), 0, site, Optional.empty());
  }

  private boolean awaitTermination(long millis) throws InterruptedException {
    long deadlineNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    return sites.awaitTermination(deadlineNanos);
  }

  /** The RPC table of the API listener. */
  List<Rpc> rpcs() {
    return served.loadAll();
  }

  /** Rejects new calls, gives calls in flight a grace period, and stops everything. */
  @Override
  public void close() {
    close(settings.closeGrace());
  }

  /** Ends all calls at once, and stops everything. */
  public void kill() {
    close(Duration.ZERO);
  }

  /**
   * Like {@link #close()}, with the given {@code grace} period for calls in flight. After it, calls
   * that wait for another node fail with an unknown outcome. With no grace period, all calls end
   * without a response.
   */
  public void close(Duration grace) {
    readiness.stop();
    timer.cancel();
    health.enterTerminalState();

    sites.shutdown();
    services.endLongCalls();
    try {
      if (!awaitTermination(grace.toMillis())) {
        // This answers the calls that were forwarded to another node.
        services.peers.close();
        awaitTermination(Math.min(grace.toMillis(), LAST_ANSWERS.toMillis()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    sites.shutdownNow();
    services.close();
    appliedMetrics.unbind();
    connections.close();
    loops.close();
  }
}
