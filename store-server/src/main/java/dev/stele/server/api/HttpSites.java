// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.api.console.ConsoleFiles;
import dev.stele.server.api.etcd.EtcdGateway;
import dev.stele.server.api.json.JsonApi;
import dev.stele.server.request.Readiness;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.EtcdSettings;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.WebSettings;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.RpcTable;
import dev.stele.server.transport.http.HttpRuntime;
import dev.stele.server.transport.http.Route;
import dev.stele.server.transport.http.Site;
import dev.stele.server.transport.http.SiteListener;
import dev.stele.tls.HostResolver;
import dev.stele.tls.ServerTls;
import io.netty.channel.ChannelHandler;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The API listener, the etcd listener and the JSON listener. They share threads and limits. */
final class HttpSites {
  private static final Logger log = LoggerFactory.getLogger(HttpSites.class);

  private final RequestLayer requests;
  private final ServerContext context;
  private final Readiness readiness;
  private final EventLoops loops;
  private final ConnectionLimiter connections;
  private final HttpRuntime runtime;
  private final List<SiteListener> listeners = new CopyOnWriteArrayList<>();
  private @Nullable Site etcdSite;

  HttpSites(
      RequestLayer requests,
      Readiness readiness,
      EventLoops loops,
      ConnectionLimiter connections,
      HttpRuntime runtime) {
    this.requests = requests;
    this.context = requests.context();
    this.readiness = readiness;
    this.loops = loops;
    this.connections = connections;
    this.runtime = runtime;
  }

  /** Opens the API listener, and returns its port. */
  int api(ApiSettings settings, RpcTable rpcs) throws IOException {
    ChannelHandler acceptor = connections.acceptor("grpc", context.tls().context(), true);
    return listen("API", settings.host(), settings.port(), GrpcSite.of(rpcs), acceptor);
  }

  /** Opens the etcd listener, and returns its port. */
  int etcd(
      String host,
      int port,
      boolean isPlaintext,
      List<Rpc> rpcs,
      Route.Resource health,
      EtcdSettings settings)
      throws IOException {
    // All its addresses share one site, which has the metrics page.
    if (etcdSite == null) {
      etcdSite =
          EtcdGateway.site(
              rpcs,
              context,
              readiness::obstacle,
              health,
              settings.hasGateway(),
              settings.hosts(),
              settings.origins(),
              requests.readers());
    }
    return isPlaintext
        ? listen("etcd", host, port, etcdSite, connections.plaintextAcceptor("etcd"))
        : listen("etcd", host, port, etcdSite, context.tls().forEtcdClients());
  }

  /** Opens the JSON listener, and returns its port. */
  int json(WebSettings settings, List<Rpc> rpcs) throws IOException {
    Site site = JsonApi.site(rpcs, requests, settings, readiness::obstacle);
    ConsoleFiles.addTo(site.routes(), requests.readers());
    return listen("JSON", settings.host(), settings.port(), site, context.tls().context());
  }

  /** Opens a listener, and returns its port. */
  int listen(String name, String host, int port, Site site, Optional<? extends ServerTls> tls)
      throws IOException {
    ChannelHandler acceptor = connections.acceptor(name.toLowerCase(Locale.ROOT), tls, false);
    return listen(name, host, port, site, acceptor);
  }

  private int listen(String name, String host, int port, Site site, ChannelHandler acceptor)
      throws IOException {
    SiteListener listener =
        SiteListener.start(
            HostResolver.SYSTEM.socketAddress(host, port), site, acceptor, loops, runtime);
    listeners.add(listener);
    log.atInfo()
        .addKeyValue("node", context.selfId())
        .addKeyValue("host", host)
        .addKeyValue("port", listener.port())
        .log("{} listener started", name);
    return listener.port();
  }

  /** Refuses new connections and calls. */
  void shutdown() {
    listeners.forEach(SiteListener::shutdown);
  }

  /**
   * Waits until all calls have ended. Returns false on timeout.
   *
   * @param deadlineNanos by {@link System#nanoTime}
   */
  boolean awaitTermination(long deadlineNanos) throws InterruptedException {
    for (SiteListener listener : listeners) {
      if (!listener.awaitTermination(deadlineNanos - System.nanoTime())) {
        return false;
      }
    }
    return true;
  }

  /** Ends the remaining calls without a response. */
  void shutdownNow() {
    listeners.forEach(SiteListener::shutdownNow);
  }
}
