// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.server.api.RoutedCluster.Route;
import io.grpc.Context;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Whatever an application leaks, an admin, another caller and a probe can still connect. */
@Tag("integration")
final class LeakedConnectionsTest {
  private static final int LIMIT = 16;
  private static final String LOGIN = "etcdserverpb.Auth/Authenticate";
  private static final HealthCheckRequest HEALTH = HealthCheckRequest.getDefaultInstance();

  private static RoutedCluster cluster;

  private final List<AutoCloseable> opened = new ArrayList<>();

  @BeforeAll
  static void start(@TempDir Path folder) throws Exception {
    cluster =
        new RoutedCluster(
            folder, false, Map.of("api.max-connections", "" + LIMIT, "cluster.auth", "enforce"));
    cluster.permit("grant/small", "name token:token\nlimit connections 1");
  }

  @AfterAll
  static void stop() throws Exception {
    cluster.close();
  }

  @AfterEach
  void disconnect() throws Exception {
    for (AutoCloseable each : opened) {
      each.close();
    }
    for (Route route : Route.values()) {
      await()
          .atMost(RoutedCluster.TIMEOUT)
          .until(() -> metric(route, "stele_api_connections{") < LIMIT / 2.0);
    }
  }

  private RouteClient connect(Route route, String who) {
    RouteClient client = cluster.connect(route, who);
    opened.add(client);
    return client;
  }

  private void leak(Route route, String who, Consumer<RouteClient> use) {
    for (int i = 0; i < LIMIT + 2; i++) {
      use.accept(connect(route, who));
    }
  }

  private static double metric(Route route, String prefix) throws IOException {
    try (RawHttp http = RawHttp.connect(cluster.config(route).http().listen().port())) {
      return http.readBody(http.open("/metrics", Map.of()))
          .lines()
          .filter(line -> line.startsWith(prefix))
          .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
          .sum();
    }
  }

  /** Each of them is served at its first attempt. */
  private void assertOthersConnect(Route route) {
    var unused = HealthGrpc.newBlockingStub(connect(route, "").api()).check(HEALTH);
    RouteClient admin = connect(route, "admin");
    admin.must("etcdserverpb.KV/Put", "key: '/acme/a' value: '1'");
    admin.must("stele.v1.Facts/Put", "key: 'desired/acme/a'");
    connect(route, "beta").must("stele.v1.Facts/Put", "key: 'desired/beta/a'");
  }

  @ParameterizedTest
  @EnumSource(names = {"LEADER", "RELAY"})
  void clientsThatOnlyLogIn(Route route) throws IOException {
    String evicted = "stele_api_dropped_connections_total{cause=\"evicted\"";
    double before = metric(route, evicted);
    leak(route, "", client -> client.must(LOGIN, "name: 'password' password: 'example'"));
    assertOthersConnect(route);
    await().atMost(RoutedCluster.TIMEOUT).until(() -> metric(route, evicted) > before);
  }

  @Test
  void clientsThatAreNeverIdle() {
    Context.CancellableContext watches = Context.current().withCancellation();
    opened.add(watches);
    watches.run(() ->
        leak(
            Route.FOLLOWER,
            "",
            client -> HealthGrpc.newBlockingStub(client.api()).watch(HEALTH).next()));
    assertOthersConnect(Route.FOLLOWER);
  }

  @Test
  void clientsBeyondTheLimitOfTheirGrant() {
    hello(connect(Route.LEADER, "token"));
    leak(
        Route.LEADER,
        "token",
        client ->
            assertThatThrownBy(() -> hello(client))
                .isInstanceOf(StatusRuntimeException.class)
                .hasMessageContaining("limit connections 1"));
    assertOthersConnect(Route.LEADER);
  }

  private static void hello(RouteClient client) {
    var unused = ClusterGrpc.newBlockingStub(client.api()).hello(HelloRequest.getDefaultInstance());
  }
}
