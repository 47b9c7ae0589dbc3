// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.server.common.DroppedConnections;
import dev.stele.server.common.NodeTls;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Network;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Readiness;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.TrustedHosts;
import dev.stele.server.transport.call.CallTimes;
import dev.stele.server.transport.http.HttpRuntime;
import dev.stele.server.transport.http.JsonDialect;
import dev.stele.server.transport.http.LoopbackGuard;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.RequestHead;
import dev.stele.server.transport.http.Route;
import dev.stele.server.transport.http.Routes;
import dev.stele.server.transport.http.Site;
import dev.stele.server.transport.http.SiteListener;
import dev.stele.tls.HostResolver;
import dev.stele.tls.ServerTls;
import io.grpc.Metadata;
import io.grpc.Status;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandler;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Serves metrics, health and version at {@code http.listen}.
 *
 * <p>A supervisor restarts a node whose health it cannot read, so this listener shares no thread,
 * connection limit or memory with the others. A second thread gathers the metrics.
 */
public final class HttpListener implements AutoCloseable {
  /** Beyond this many, the oldest connection is closed. Probes are answered at once. */
  private static final int CONNECTIONS_MAX = 64;

  /** Enough for all connections, including their request heads. */
  private static final HeapShares MEMORY = new HeapShares(48 << 20);

  private static final String NAME = "stele-http";
  private static final Logger log = LoggerFactory.getLogger(HttpListener.class);

  private final EventLoops loop = new EventLoops(NAME, 1);
  private final ThreadPoolExecutor scraper =
      new ThreadPoolExecutor(
          1,
          1,
          0,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(CONNECTIONS_MAX),
          WorkerThread.named("stele-scrape"));
  private final ConnectionLimiter connections;
  private final DroppedConnections dropped;
  private final String nodeId;
  private final NodeTls nodeTls;
  private final Membership.Nodes cluster;
  private final Routes routes = new Routes();
  private final List<SiteListener> listeners = new CopyOnWriteArrayList<>();

  /** The connections of all addresses, the oldest first. Used only on the event loop. */
  private final Set<Channel> open = new LinkedHashSet<>();

  /**
   * Settings of the HTTP listener.
   *
   * @param port 0 lets the system choose
   * @param tls whether it serves HTTPS only. Otherwise a node with certificates serves both schemes
   * @param hosts additional host names that a local caller may use, such as {@code web.hosts}
   * @param likeEtcd whether HTTPS uses the certificates of the etcd listener, as etcd does
   * @param isMetricsUrl whether etcd's flags have opened it, so that only the mode restricts
   *     callers
   */
  public record HttpSettings(
      String host,
      int port,
      boolean tls,
      List<String> hosts,
      boolean likeEtcd,
      boolean isMetricsUrl) {
    public HttpSettings(String host, int port, boolean tls) {
      this(host, port, tls, List.of(), false, false);
    }
  }

  private HttpListener(
      String nodeId, NodeTls nodeTls, Membership.Nodes cluster, MeterRegistry meters) {
    this.cluster = cluster;
    dropped = new DroppedConnections(meters, Ticker.SYSTEM);
    this.nodeId = nodeId;
    this.nodeTls = nodeTls;
    // Its own limits must never be reached: they would refuse the newest connection.
    connections =
        new ConnectionLimiter(
            NAME,
            8 * CONNECTIONS_MAX,
            new MemoryBudget(MEMORY, Ticker.SYSTEM),
            nodeTls,
            loop.timer(),
            new CompositeMeterRegistry());
  }

  private void addPages(
      HttpSettings settings,
      ServerContext context,
      Readiness readiness,
      EtcdHealthPage health,
      PrometheusMeterRegistry metrics,
      Network network) {
    Executor lane = network.lane(context.selfId(), Optional::empty);
    GuardedPage.Place place =
        settings.isMetricsUrl() ? GuardedPage.Place.METRICS_URL : GuardedPage.Place.HTTP;
    Map.<String, Route.Resource>of(
            "/metrics",
            new GuardedPage(
                context, settings.hosts(), scraper, place, () -> GuardedPage.scrape(metrics)),
            "/version",
            new GuardedPage(context, settings.hosts(), scraper, place, () -> version(context)),
            "/health",
            health,
            "/livez",
            Route.Resource.of(Reply.text(200, "ok")),
            "/readyz",
            head -> CompletableFuture.completedFuture(Reply.readiness(readiness.obstacle())))
        .forEach((path, page) -> routes.get(path, inLane(page, lane)));
  }

  /**
   * Starts to listen.
   *
   * @throws IOException when the address cannot be bound
   */
  public static HttpListener start(
      HttpSettings settings,
      ServerContext context,
      Readiness readiness,
      EtcdHealthPage health,
      PrometheusMeterRegistry metrics)
      throws IOException {
    return start(settings, context, readiness, health, metrics, Network.REAL);
  }

  /** Starts to listen over a {@code network} that lets tests pause nodes. */
  public static HttpListener start(
      HttpSettings settings,
      ServerContext context,
      Readiness readiness,
      EtcdHealthPage health,
      PrometheusMeterRegistry metrics,
      Network network)
      throws IOException {
    HttpListener started =
        new HttpListener(context.selfId(), context.tls(), context.cluster(), context.meters());
    started.addPages(settings, context, readiness, health, metrics, network);
    try {
      started.listen(settings);
    } catch (IOException e) {
      started.close();
      throw e;
    }
    return started;
  }

  /**
   * The pages of a process that is alive, but has no node yet. It has no address until {@link
   * #listen} is called.
   *
   * @param obstacle why it is not ready
   */
  public static HttpListener beforeStart(String nodeId, NodeTls tls, String obstacle) {
    HttpListener listener = new HttpListener(nodeId, tls, List::of, new CompositeMeterRegistry());
    Route.Resource notReady = Route.Resource.of(Reply.readiness(Optional.of(obstacle)));
    listener.routes.get("/livez", Route.Resource.of(Reply.text(200, "ok")));
    List.of("/readyz", "/health", "/metrics", "/version")
        .forEach(path -> listener.routes.get(path, notReady));
    return listener;
  }

  /**
   * Serves the same pages at one more address.
   *
   * @return its port
   * @throws IOException when the address cannot be bound
   */
  public int listen(HttpSettings settings) throws IOException {
    Optional<? extends ServerTls> certificates =
        settings.likeEtcd() ? nodeTls.forEtcdClients() : nodeTls.context();
    SiteListener listener =
        SiteListener.start(
            HostResolver.SYSTEM.socketAddress(settings.host(), settings.port()),
            new Site(
                List.of(),
                false,
                routes,
                new PlainText(
                    settings.tls() && certificates.isPresent(),
                    new LoopbackGuard(new TrustedHosts(settings.hosts(), cluster)))),
            new EvictOldest(
                (ChannelInboundHandler) connections.acceptor("http", certificates, false)),
            loop,
            new HttpRuntime(
                limits(settings),
                Ticker.SYSTEM,
                HttpListener::unexpected,
                new CallTimes(new CompositeMeterRegistry()),
                scraper));
    listeners.add(listener);
    log.atInfo()
        .addKeyValue("node", nodeId)
        .addKeyValue("host", settings.host())
        .addKeyValue("port", listener.port())
        .log("HTTP listener started");
    return listener.port();
  }

  /** One request at a time on each connection, so that the connections bound the responses. */
  private static ApiSettings limits(HttpSettings settings) {
    return new ApiSettings(
        settings.host(),
        settings.port(),
        1,
        1,
        1,
        16 << 10,
        CONNECTIONS_MAX,
        Duration.ZERO,
        Optional.empty(),
        Optional.empty());
  }

  private static Route.Resource inLane(Route.Resource page, Executor lane) {
    return head -> CompletableFuture.completedFuture(head).thenComposeAsync(page::get, lane);
  }

  private static Reply version(ServerContext context) {
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("version", context.version())
            .put("node", context.selfId())
            .put("java", Runtime.version().toString());
    context
        .store()
        .meta()
        .identity()
        .ifPresent(own -> json.put("clusterId", own.clusterId()).put("epoch", own.epoch()));
    return Reply.json(200, Bytes.utf8(json + "\n"));
  }

  private static Failure unexpected(Throwable thrown) {
    log.atError().setCause(thrown).log("cannot serve an HTTP request");
    return Failure.of(Reason.OUTCOME_UNKNOWN, "internal error; see the server log");
  }

  public int port() {
    return listeners.get(0).port();
  }

  /** Stops listening, and closes all connections. */
  @Override
  public void close() {
    if (!scraper.isShutdown()) {
      listeners.forEach(SiteListener::shutdown);
      listeners.forEach(SiteListener::shutdownNow);
      scraper.shutdownNow();
      connections.close();
      loop.close();
    }
  }

  private record PlainText(boolean needsTls, LoopbackGuard loopback) implements JsonDialect {
    @Override
    public Optional<Reply> check(RequestHead head) {
      return needsTls && !head.encrypted()
          ? Optional.of(
              Reply.text(400, "this listener accepts only HTTPS, because http.tls is set"))
          : loopback.refusal(head).map(why -> Reply.text(403, why));
    }

    /** Probes in shell scripts read until the connection is closed. */
    @Override
    public Map<String, String> responseHeaders(RequestHead head) {
      return Map.of("connection", "close");
    }

    @Override
    public Reply noRoute(RequestHead head, SortedSet<String> allowed) {
      return allowed.isEmpty()
          ? Reply.text(
              404, "this is http.listen, which has /health, /livez, /metrics, /readyz and /version")
          : Reply.text(405, "only GET and HEAD").with("allow", "GET, HEAD");
    }

    @Override
    public Metadata metadata(RequestHead head) {
      return new Metadata();
    }

    @Override
    public Reply error(Status status, Metadata trailers) {
      int code = status.getCode() == Status.Code.INVALID_ARGUMENT ? 400 : 500;
      return Reply.text(code, String.valueOf(status.getDescription()));
    }
  }

  /**
   * Evicts the oldest connection for a new one, so that idle ones cannot get the node restarted.
   */
  private final class EvictOldest extends ChannelInboundHandlerAdapter {
    private final ChannelInboundHandler acceptor;

    EvictOldest(ChannelInboundHandler acceptor) {
      this.acceptor = acceptor;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object accepted) throws Exception {
      if (open.size() >= CONNECTIONS_MAX) {
        Channel oldest = open.iterator().next();
        open.remove(oldest);
        dropped.report(DroppedConnections.Cause.HTTP, oldest.remoteAddress());
        oldest.unsafe().close(oldest.voidPromise());
      }
      acceptor.channelRead(context, accepted);
      Channel channel = (Channel) accepted;
      if (channel.isRegistered()) {
        open.add(channel);
        var _ = channel.closeFuture().addListener(closed -> open.remove(channel));
      }
    }
  }
}
