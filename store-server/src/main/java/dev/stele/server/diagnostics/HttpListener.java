// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Network;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Readiness;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.TrustedHosts;
import dev.stele.server.transport.call.TokenCallers;
import dev.stele.tls.TlsContext;
import io.grpc.netty.shaded.io.netty.bootstrap.ServerBootstrap;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelFutureListener;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandler;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInitializer;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.FullHttpRequest;
import io.grpc.netty.shaded.io.netty.handler.codec.http.FullHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpHeaderNames;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpHeaderValues;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpObjectAggregator;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponseStatus;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpServerCodec;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpVersion;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP listener. It shows metrics, health and version.
 *
 * <p>A supervisor restarts a node if it can't read the node's health, so nothing may delay that
 * answer. One thread reads and writes all connections, and never waits. Another thread gathers the
 * metrics.
 */
public final class HttpListener implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(HttpListener.class);

  private static final long CLOSE_MILLIS = 1_000;

  private final EventLoops loop;
  private final ThreadPoolExecutor scraper;
  private final Channel listener;

  private HttpListener(EventLoops loop, ThreadPoolExecutor scraper, Channel listener) {
    this.loop = loop;
    this.scraper = scraper;
    this.listener = listener;
  }

  /**
   * Starts to listen.
   *
   * @param readiness shown at {@code /readyz}
   * @param metrics shown at {@code /metrics}
   * @throws IOException when the address can't be bound
   */
  public static HttpListener start(
      HttpSettings settings,
      ServerContext context,
      Readiness readiness,
      PrometheusMeterRegistry metrics)
      throws IOException {
    return start(settings, context, readiness, metrics, Network.REAL);
  }

  /** The same over a {@code network} with which tests pause nodes. */
  public static HttpListener start(
      HttpSettings settings,
      ServerContext context,
      Readiness readiness,
      PrometheusMeterRegistry metrics,
      Network network)
      throws IOException {
    ThreadPoolExecutor scraper = scraper();
    Routes routes = Routes.to(new Pages(context, readiness, metrics), scraper);
    Optional<TlsContext> tls = settings.tls() ? context.tls().context() : Optional.empty();
    Executor lane = network.lane(context.selfId(), Optional::empty);
    EventLoops loop = new EventLoops("stele-http", 1);
    HttpConnections connections =
        new HttpConnections(
            routes,
            lane,
            tls,
            new HttpVisitors(
                tls,
                TokenCallers.of(context, scraper),
                new TrustedHosts(settings.hosts(), context.cluster()),
                context.ticker()));
    ChannelFuture bound =
        new ServerBootstrap()
            .group(loop.group())
            .channelFactory(loop::serverChannel)
            .childHandler(connections)
            .bind(new InetSocketAddress(settings.host(), settings.port()))
            .awaitUninterruptibly();
    HttpListener started = new HttpListener(loop, scraper, bound.channel());
    ChannelFuture unused = bound.channel().closeFuture().addListener(closed -> connections.close());
    if (!bound.isSuccess()) {
      started.close();
      throw new IOException(bound.cause().getMessage(), bound.cause());
    }
    log.atInfo()
        .addKeyValue("node", context.selfId())
        .addKeyValue("host", settings.host())
        .addKeyValue("port", started.port())
        .log("HTTP listener started");
    return started;
  }

  private static ThreadPoolExecutor scraper() {
    return new ThreadPoolExecutor(
        1,
        1,
        0,
        TimeUnit.SECONDS,
        // Bounded by the connections: each makes one request.
        new LinkedBlockingQueue<>(),
        task -> {
          Thread thread = new Thread(task, "stele-scrape");
          thread.setDaemon(true);
          return thread;
        },
        // The listener is closed, and its connections too.
        new ThreadPoolExecutor.DiscardPolicy());
  }

  public int port() {
    return ((InetSocketAddress) listener.localAddress()).getPort();
  }

  /** Stops listening, and closes all connections. */
  @Override
  public void close() {
    scraper.shutdownNow();
    // If only the event loop ended, the sockets would stay open.
    listener.close().awaitUninterruptibly(CLOSE_MILLIS);
    loop.close();
  }

  /**
   * Settings of the HTTP listener.
   *
   * @param host address to listen at
   * @param port 0 lets the system choose
   * @param tls whether it speaks HTTPS only
   * @param hosts more names by which a caller on this machine may ask: {@code web.hosts}
   */
  public record HttpSettings(String host, int port, boolean tls, List<String> hosts) {
    public HttpSettings(String host, int port, boolean tls) {
      this(host, port, tls, List.of());
    }
  }

  /**
   * One response.
   *
   * @param headers besides the content type
   */
  public record Page(int status, String contentType, String body, Map<String, String> headers) {
    /** Makes a page. */
    @FunctionalInterface
    interface Source {
      Page get(Visitor visitor);
    }

    static Page text(int status, String text) {
      return new Page(status, "text/plain; charset=utf-8", text + "\n", Map.of());
    }

    static Page of(String contentType, String text) {
      return new Page(200, contentType, text, Map.of());
    }

    /** For a visitor whose token is not taken. */
    static Page refused(Failure failure) {
      if (failure.reason() != Reason.UNAUTHENTICATED) {
        return text(503, failure.message());
      }
      Page page = text(401, failure.message());
      return new Page(
          page.status(), page.contentType(), page.body(), Map.of("WWW-Authenticate", "Bearer"));
    }

    static Page methodNotAllowed() {
      Page page = text(405, "only GET and HEAD");
      return new Page(page.status(), page.contentType(), page.body(), Map.of("Allow", "GET, HEAD"));
    }
  }

  /** Makes the pages. */
  public static final class Pages {
    private static final String PROMETHEUS_TEXT = "text/plain; version=0.0.4; charset=utf-8";

    private final ServerContext context;
    private final Readiness readiness;
    private final PrometheusMeterRegistry metrics;

    public Pages(ServerContext context, Readiness readiness, PrometheusMeterRegistry metrics) {
      this.context = context;
      this.readiness = readiness;
      this.metrics = metrics;
    }

    Page metrics() {
      return Page.of(PROMETHEUS_TEXT, metrics.scrape());
    }

    /** A process that answers is alive. A node that can't go on ends its process. */
    Page live() {
      return Page.text(200, "ok");
    }

    Page ready() {
      return readiness
          .obstacle()
          .map(obstacle -> Page.text(503, "not ready: " + obstacle))
          .orElseGet(() -> Page.text(200, "ok"));
    }

    /**
     * Why {@code visitor} may not see metrics and version. They tell about the cluster, so whoever
     * may not read it sees them only on this machine. Empty if it may.
     */
    public Optional<Page> refusal(Visitor visitor) {
      if (visitor.failure().isPresent()) {
        return visitor.failure().map(Page::refused);
      }
      if (visitor.isLocal() || !context.store().meta().hasPermissions()) {
        return Optional.empty();
      }
      Principal caller = visitor.caller().principal();
      Rights rights;
      try (StateStore.Snapshot snapshot = context.store().snapshot()) {
        rights = snapshot.rights(caller);
      }
      String why = rights.explain(caller.name() + " may not read the cluster");
      return context.accesses().refuses(rights.cluster(Access.READ), caller.name(), () -> why)
          ? Optional.of(Page.text(403, why))
          : Optional.empty();
    }

    Page version() {
      ObjectNode json =
          JsonNodeFactory.instance
              .objectNode()
              .put("version", context.version())
              .put("node", context.selfId())
              .put("java", Runtime.version().toString());
      Optional<ClusterIdentity> identity = context.store().meta().identity();
      identity.ifPresent(own -> json.put("clusterId", own.clusterId()).put("epoch", own.epoch()));
      return Page.of("application/json", json + "\n");
    }
  }

  /** Finds the page for a request. */
  static final class Routes {
    private static final Logger log = LoggerFactory.getLogger(Routes.class);

    private final Map<String, Route> pages;

    Routes(Map<String, Route> pages) {
      this.pages = pages;
    }

    /**
     * The routes to all pages.
     *
     * @param scraper thread that gathers the metrics, which takes long
     */
    static Routes to(Pages pages, Executor scraper) {
      return new Routes(
          Map.of(
              "/metrics",
              new Route(guarded(pages, pages::metrics), scraper, true),
              "/livez",
              Route.quick(visitor -> pages.live()),
              "/readyz",
              Route.quick(visitor -> pages.ready()),
              "/version",
              new Route(guarded(pages, pages::version), scraper, true)));
    }

    /** {@code page} for those who may see it. */
    private static Page.Source guarded(Pages pages, Supplier<Page> page) {
      return visitor -> pages.refusal(visitor).orElseGet(page);
    }

    Route route(String method, String target) {
      Route route = pages.get(path(target));
      if (route == null) {
        String there = String.join(", ", pages.keySet().stream().sorted().toList());
        return Route.quick(visitor -> Page.text(404, "there is " + there));
      }
      if (!method.equals("GET") && !method.equals("HEAD")) {
        return Route.quick(visitor -> Page.methodNotAllowed());
      }
      return new Route(
          visitor -> pageOrFailure(target, route.page(), visitor), route.thread(), route.asksWho());
    }

    private static String path(String target) {
      try {
        return String.valueOf(new URI(target).getPath());
      } catch (URISyntaxException e) {
        return "";
      }
    }

    private static Page pageOrFailure(String target, Page.Source source, Visitor visitor) {
      try {
        return source.get(visitor);
      } catch (RuntimeException e) {
        log.atError().setCause(e).addKeyValue("path", target).log("cannot serve an HTTP request");
        return Page.text(500, "internal error; see the server log");
      }
    }

    /**
     * The page for a request.
     *
     * @param thread that makes the page
     * @param asksWho whether it matters who asks. To find that out may take a while
     */
    record Route(Page.Source page, Executor thread, boolean asksWho) {
      static final Route NOT_HTTP = quick(visitor -> Page.text(400, "not an HTTP request"));

      /** A page that is made on the event loop, and so must not block. */
      static Route quick(Page.Source page) {
        return new Route(page, Runnable::run, false);
      }
    }
  }

  /**
   * The connections of the listener. Each serves one request, and is closed after {@link #LIFE}. If
   * there are too many, the oldest is closed. Probes are answered at once, so an old connection
   * belongs to a client that sends no request or does not take the answer. Used only on the event
   * loop.
   */
  @ChannelHandler.Sharable
  static final class HttpConnections extends ChannelInitializer<Channel> {
    static final int MAX = 64;

    /** Time for a request and its answer. */
    static final Duration LIFE = Duration.ofSeconds(30);

    /** Requests need no body. */
    private static final int BODY_MAX_BYTES = 8 << 10;

    private final Routes routes;
    private final Executor lane;
    private final Optional<TlsContext> tls;
    private final Visitor.Finder visitors;
    private final Set<Channel> open = new LinkedHashSet<>();

    /**
     * @param lane runs requests at once, unless a test has paused the node
     * @param tls certificates for HTTPS; empty for HTTP
     */
    HttpConnections(
        Routes routes, Executor lane, Optional<TlsContext> tls, Visitor.Finder visitors) {
      this.tls = tls;
      this.visitors = visitors;
      this.routes = routes;
      this.lane = lane;
    }

    void close() {
      List.copyOf(open).forEach(HttpConnections::cut);
    }

    private static void cut(Channel channel) {
      ChannelFuture unused = channel.close();
    }

    @Override
    protected void initChannel(Channel channel) {
      if (open.size() >= MAX) {
        Iterator<Channel> oldest = open.iterator();
        Channel leaves = oldest.next();
        oldest.remove();
        cut(leaves);
      }
      open.add(channel);
      ScheduledFuture<?> end =
          channel.eventLoop().schedule(() -> cut(channel), LIFE.toMillis(), TimeUnit.MILLISECONDS);
      ChannelFuture unused =
          channel
              .closeFuture()
              .addListener(
                  closed -> {
                    end.cancel(false);
                    open.remove(channel);
                  });
      tls.ifPresent(
          own -> channel.pipeline().addLast(new SslHandler(own.serverEngine("http/1.1"))));
      channel
          .pipeline()
          .addLast(new HttpServerCodec())
          .addLast(new HttpObjectAggregator(BODY_MAX_BYTES))
          .addLast(new HttpExchange(routes, lane, visitors));
    }
  }

  /** Answers the one request of a connection. */
  static final class HttpExchange extends SimpleChannelInboundHandler<FullHttpRequest> {
    private final Routes routes;
    private final Executor lane;
    private final Visitor.Finder visitors;
    private boolean asked;

    HttpExchange(Routes routes, Executor lane, Visitor.Finder visitors) {
      this.routes = routes;
      this.lane = lane;
      this.visitors = visitors;
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, FullHttpRequest request) {
      if (asked) {
        return;
      }
      asked = true;
      Routes.Route route =
          request.decoderResult().isFailure()
              ? Routes.Route.NOT_HTTP
              : routes.route(request.method().name(), request.uri());
      String token = request.headers().get(HttpHeaderNames.AUTHORIZATION);
      String host = request.headers().get(HttpHeaderNames.HOST);
      boolean headOnly = request.method().name().equals("HEAD");
      try {
        lane.execute(() -> answer(context, route, token, host, headOnly));
      } catch (RejectedExecutionException closing) {
        ChannelFuture unused = context.close();
      }
    }

    private void answer(
        ChannelHandlerContext context,
        Routes.Route route,
        @Nullable String token,
        @Nullable String host,
        boolean headOnly) {
      CompletableFuture<Visitor> visitor =
          route.asksWho()
              ? visitors.find(context.channel(), token, host)
              : CompletableFuture.completedFuture(Visitor.ANYBODY);
      CompletableFuture<Void> unused =
          visitor.thenAcceptAsync(
              who -> answer(context, route.page(), who, headOnly), route.thread());
    }

    private static void answer(
        ChannelHandlerContext context, Page.Source source, Visitor visitor, boolean headOnly) {
      if (!context.channel().isActive()) {
        return;
      }
      Page page = source.get(visitor);
      byte[] body = page.body().getBytes(StandardCharsets.UTF_8);
      ByteBuf sent = headOnly ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(body);
      FullHttpResponse response =
          new DefaultFullHttpResponse(
              HttpVersion.HTTP_1_1, HttpResponseStatus.valueOf(page.status()), sent);
      response
          .headers()
          .set(HttpHeaderNames.CONTENT_TYPE, page.contentType())
          .setInt(HttpHeaderNames.CONTENT_LENGTH, body.length)
          .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)
          // Clients can compare their clocks with it.
          .set(
              HttpHeaderNames.DATE,
              DateTimeFormatter.RFC_1123_DATE_TIME.format(Instant.now().atOffset(ZoneOffset.UTC)));
      page.headers().forEach(response.headers()::set);
      ChannelFuture unused =
          context.writeAndFlush(response).addListener(ChannelFutureListener.CLOSE);
    }

    /** The connection broke, or the client does not speak HTTP. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      ChannelFuture unused = context.close();
    }
  }
}
