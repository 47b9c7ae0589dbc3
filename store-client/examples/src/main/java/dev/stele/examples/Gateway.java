// SPDX-License-Identifier: Apache-2.0
package dev.stele.examples;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.stele.client.Calls;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactChange;
import dev.stele.client.FactKey;
import dev.stele.client.HistoryOptions;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.client.rollout.LiveConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An API gateway. Its routes and the endpoints behind them are facts; requests never wait for the
 * store, and go on while it is away.
 *
 * <p><b>Routes</b> are one document, {@code config/gateway/routes}, with a line for each:
 *
 * <pre>
 * /cart    cart
 * /        shop
 * </pre>
 *
 * <ul>
 *   <li>A {@link LiveConfig} parses and checks it. What it refuses never routes a request: the
 *       routes before stay, and {@code stele applied} says which gateway refused what, and why.
 *   <li>All routes change at once: a request sees the old ones or the new ones.
 *   <li>{@link #rollBack} brings back the version before. The store has kept it.
 *   <li>Where new routes are to reach some gateways first, give each ring a document and use {@link
 *       StoreClient#rollouts}.
 * </ul>
 *
 * <p><b>Endpoints</b> are what members register. A {@link Replica} keeps them here.
 *
 * <p>Both have a copy on the disk, so a gateway also starts while the store is away.
 */
public final class Gateway implements AutoCloseable {
  /** The routes of all gateways. */
  public static final FactKey<ConfigDocument> ROUTES = Keys.config("gateway/routes");

  private static final Duration UPSTREAM_TIMEOUT = Duration.ofSeconds(10);
  private static final int THREADS = 32;
  private static final int NOT_FOUND = 404;
  private static final int BAD_GATEWAY = 502;
  private static final int SERVICE_UNAVAILABLE = 503;

  private final Replica endpoints;
  private final LiveConfig<Routes> routes;
  private final AtomicInteger turn = new AtomicInteger();

  /** The services of the routes in use; empty before the first routes. */
  private volatile Set<String> services = Set.of();

  /**
   * Begins to follow the store.
   *
   * @param name of this gateway, by which it reports what it has applied
   * @param cache where it keeps copies for its next start
   */
  public Gateway(StoreClient store, String name, Path cache) {
    endpoints = store.replica(Selector.prefix("endpoint/")).cache(cache).start();
    routes =
        store
            .config(ROUTES, Routes::parse)
            .named(name)
            .cache(cache)
            .onChange(this::checkServices)
            .start();
  }

  /** Waits until there is something to route by. */
  public void awaitReady(Duration atMost) {
    endpoints.awaitReady(atMost);
    routes.awaitReady(atMost);
  }

  /**
   * Refuses a new service without endpoints, which is probably a typing error. A service that is
   * merely down must not block other changes, or the start of a gateway.
   */
  private void checkServices(Routes next) {
    endpoints.awaitReady(UPSTREAM_TIMEOUT);
    for (String service : next.byPrefix().values()) {
      if (!services.isEmpty() && !services.contains(service) && of(service).isEmpty()) {
        throw new IllegalArgumentException("nobody serves " + service);
      }
    }
    services = Set.copyOf(next.byPrefix().values());
  }

  private List<Fact<Endpoint>> of(String service) {
    return endpoints.view().list(Kinds.ENDPOINT, service + "/");
  }

  /** Where a request for {@code path} goes: the service's endpoints in turn. */
  public Optional<String> route(String path) {
    List<Fact<Endpoint>> able = routes.get().service(path).map(this::of).orElse(List.of());
    if (able.isEmpty()) {
      return Optional.empty();
    }
    int next = Math.floorMod(turn.getAndIncrement(), able.size());
    return Optional.of(able.get(next).body().address());
  }

  /** How long ago the routes were known to be the newest. Grows while the store is away. */
  public Duration age() {
    return routes.age();
  }

  /** Why the newest routes are not used; empty when they are. */
  public Optional<String> refusal() {
    return routes.refusal();
  }

  /**
   * Brings back the routes before the last change, for all gateways.
   *
   * @throws dev.stele.client.error.CompareFailedException when somebody changes them meanwhile
   */
  public static void rollBack(StoreClient store) throws InterruptedException {
    List<FactChange<ConfigDocument>> last =
        Calls.await(store.facts().history(ROUTES, HistoryOptions.defaults().limit(2))).changes();
    Fact<ConfigDocument> before =
        last.stream()
            .skip(1)
            .findFirst()
            .flatMap(FactChange::fact)
            .orElseThrow(() -> new IllegalStateException("there are no routes before these"));
    Calls.await(store.facts().put(ROUTES, before.body(), Expect.revision(last.get(0).revision())));
  }

  /**
   * Serves on the loopback.
   *
   * @param port 0 for any
   */
  public HttpServer serve(int port) throws IOException {
    HttpClient upstream = HttpClient.newHttpClient();
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    server.setExecutor(Executors.newFixedThreadPool(THREADS));
    server.createContext("/", request -> forward(request, upstream));
    server.start();
    return server;
  }

  private void forward(HttpExchange request, HttpClient upstream) throws IOException {
    try (request) {
      String path = request.getRequestURI().getPath();
      Optional<String> address = route(path);
      if (address.isEmpty()) {
        boolean known = routes.get().service(path).isPresent();
        request.sendResponseHeaders(known ? SERVICE_UNAVAILABLE : NOT_FOUND, -1);
        return;
      }
      byte[] body = request.getRequestBody().readAllBytes();
      HttpRequest forwarded =
          HttpRequest.newBuilder(URI.create("http://" + address.get() + request.getRequestURI()))
              .timeout(UPSTREAM_TIMEOUT)
              .method(request.getRequestMethod(), BodyPublishers.ofByteArray(body))
              .build();
      HttpResponse<byte[]> answer = upstream.send(forwarded, BodyHandlers.ofByteArray());
      int length = answer.body().length;
      request.sendResponseHeaders(answer.statusCode(), length == 0 ? -1 : length);
      request.getResponseBody().write(answer.body());
    } catch (IOException broken) {
      request.sendResponseHeaders(BAD_GATEWAY, -1);
    } catch (InterruptedException ending) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    routes.close();
    endpoints.close();
  }

  /**
   * All routes of one version.
   *
   * @param byPrefix services by the beginning of a path
   */
  private record Routes(NavigableMap<String, String> byPrefix) {
    /** What it throws refuses the document. */
    static Routes parse(ConfigDocument document) {
      NavigableMap<String, String> byPrefix = new TreeMap<>();
      for (String line : document.text().lines().filter(line -> !line.isBlank()).toList()) {
        String[] words = line.strip().split("\\s+", -1);
        if (words.length != 2 || !words[0].startsWith("/")) {
          throw new IllegalArgumentException("'" + line + "' is no route: write /PREFIX SERVICE");
        }
        if (byPrefix.put(words[0], words[1]) != null) {
          throw new IllegalArgumentException(words[0] + " is there twice");
        }
      }
      if (byPrefix.isEmpty()) {
        throw new IllegalArgumentException("there is no route at all");
      }
      return new Routes(byPrefix);
    }

    /** Of the longest prefix. */
    Optional<String> service(String path) {
      return byPrefix.headMap(path, true).descendingMap().entrySet().stream()
          .filter(route -> path.startsWith(route.getKey()))
          .findFirst()
          .map(route -> route.getValue());
    }
  }
}
