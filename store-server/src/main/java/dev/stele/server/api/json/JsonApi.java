// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.collect.ImmutableSet;
import com.google.common.io.Resources;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.transport.TrustedHosts;
import dev.stele.server.transport.WebSettings;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.Route;
import dev.stele.server.transport.http.Routes;
import dev.stele.server.transport.http.Site;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Assembles what the listener {@code web.listen} serves. */
public final class JsonApi {
  /** The start of every path that leads to the store. */
  static final String PATH = "/v1/";

  static final String OPENAPI_PATH = PATH + "openapi.json";

  static final ImmutableSet<String> PROBES = ImmutableSet.of("/healthz", "/livez", "/readyz");

  private JsonApi() {}

  /**
   * @param rpcs those of the API listener, so that both protocols run the same handlers
   * @param obstacle why the node is not ready; empty if it is
   */
  public static Site site(
      List<Rpc> rpcs,
      RequestLayer requests,
      WebSettings settings,
      Supplier<Optional<String>> obstacle) {
    MessageWriter writer =
        new MessageWriter(kind ->
            requests.writes().admission().bodyType(kind).equals(Optional.of(BodyType.BYTES)));
    TrustedHosts trusted = new TrustedHosts(settings.hosts(), requests.context().cluster());
    Routes routes = routes(writer);
    Route.Resource ready =
        head -> CompletableFuture.completedFuture(Reply.readiness(obstacle.get()));
    Route.Resource alive = Route.Resource.of(Reply.text(200, "ok"));
    PROBES.forEach(path -> routes.get(path, path.equals("/readyz") ? ready : alive));
    return new Site(
        rpcs,
        false,
        routes,
        new SteleDialect(
            new BrowserGuard(trusted, settings.origins()), writer, head -> Optional.empty()));
  }

  /** The RPCs, the keys as resources, and their description. */
  public static Routes routes(MessageWriter writer) {
    Routes routes = new Routes().get(OPENAPI_PATH, Route.Resource.of(openApi()));
    for (JsonRoutes.Route route : JsonRoutes.ALL) {
      Route rpc = new Route.Rpc(route.rpc());
      routes.post(route.path(), rpc);
      if (route.takesGet()) {
        routes.get(route.path(), rpc);
      }
    }
    return routes.under(KeyRequest.PATH, new KeyRoutes(writer), "GET", "HEAD", "PUT", "DELETE");
  }

  /** {@code OpenApiTest} generates the file. */
  private static Reply openApi() {
    try {
      return Reply.json(
          200,
          Bytes.wrap(Resources.toByteArray(Resources.getResource(JsonApi.class, "openapi.json"))));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read openapi.json from the server's jar", e);
    }
  }
}
