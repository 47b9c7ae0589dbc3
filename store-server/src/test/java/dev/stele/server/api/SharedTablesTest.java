// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.UncheckedExecutionException;
import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.AuthGrpc;
import dev.stele.proto.etcd.AuthenticateRequest;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.SessionTag;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.proto.v1.WatcherName;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.AccessToken;
import dev.stele.tls.TlsFiles;
import io.grpc.Channel;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * One tenant without quotas fills a shared table. Meanwhile and afterwards, another tenant and the
 * admin use every table, and no call of theirs may fail.
 */
@Tag("integration")
final class SharedTablesTest {
  private static final int BATCH = 500;
  private static final int MAX_CONNECTIONS = 64;

  private final AtomicLong numbers = new AtomicLong();
  private final Queue<RouteClient> clients = new ConcurrentLinkedQueue<>();
  private LocalCluster cluster;
  private TlsFiles admin;
  private Channel acme;
  private RouteClient beta;
  private RouteClient root;

  @BeforeEach
  void start() throws Exception {
    cluster =
        LocalCluster.start(
            1,
            Map.of(
                "tls.mode",
                "require",
                "cluster.auth",
                "enforce",
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "web.listen",
                LocalCluster.FREE_PORT,
                "api.max-connections",
                "" + MAX_CONNECTIONS));
    admin = cluster.admin("root");
    for (String tenant : List.of("acme", "beta")) {
      permit("tenant/" + tenant, "");
      permit(
          "token/" + tenant,
          "sha256 " + AccessToken.of(RoutedCluster.token(tenant)).orElseThrow().sha256());
      permit(
          "role/" + tenant,
          "read tenant:T\nwrite tenant:T\nread watcher:T-*\nwrite watcher:T-*"
              .replace("T", tenant));
      permit("grant/" + tenant, "name token:" + tenant + "\nrole " + tenant);
    }
    keep(connect("admin")).must("etcdserverpb.Auth/UserAdd", "name: 'login' password: 'example'");
    acme = keep(connect("acme")).api();
    beta = keep(connect("beta"));
    root = keep(connect("admin"));
  }

  @AfterEach
  void stop() {
    clients.forEach(RouteClient::close);
    cluster.close();
  }

  private void permit(String name, String body) {
    assertThat(cluster.node(0).putPermission(name, body, RoutedCluster.TIMEOUT).join())
        .isInstanceOfSatisfying(
            Proposal.Decided.class, it -> assertThat(it.result()).isNotInstanceOf(Refusal.class));
  }

  private RouteClient connect(String who) {
    boolean isAdmin = who.equals("admin");
    TlsFiles shown =
        isAdmin
            ? admin
            : new TlsFiles(
                admin.authorities(), Optional.empty(), Optional.empty(), Optional.empty());
    return new RouteClient(
        cluster.node(0).config(),
        shown,
        admin.authorities(),
        isAdmin ? "" : RoutedCluster.token(who),
        false);
  }

  private RouteClient keep(RouteClient client) {
    clients.add(client);
    return client;
  }

  private RequestHeader newSession() {
    return RequestHeader.newBuilder()
        .setSession(
            SessionTag.newBuilder()
                .setId(
                    ByteString.copyFrom(
                        ByteBuffer.allocate(16)
                            .putLong(1)
                            .putLong(numbers.incrementAndGet())
                            .array()))
                .setSequence(1)
                .setAcknowledgedBelow(1))
        .build();
  }

  private CreateWatch.Builder named(String tenant) {
    long id = numbers.incrementAndGet();
    return WatchCall.create(id, "desired/" + tenant + "/")
        .setWatcher(WatcherName.newBuilder().setName(tenant + "-" + id).setIncarnation(1));
  }

  private void useEveryTable(RouteClient client) {
    Channel channel = client.api();
    var unused =
        FactsGrpc.newBlockingStub(channel)
            .put(Requests.put("desired/beta/a").setHeader(newSession()).build());
    String lease =
        "name: 'beta/"
            + numbers.incrementAndGet()
            + "' holder: 'me' ttl_millis: 60000 wait_millis: 5000";
    client.must("stele.v1.Leases/Acquire", lease);
    try (WatchCall watch = WatchCall.open(channel)) {
      assertThat(watch.send(named("beta")).next().hasCreated()).isTrue();
    }
    client.must("etcdserverpb.Auth/Authenticate", "name: 'login' password: 'example'");
  }

  /** Repeats {@code step} until it returns a refusal, which must be that of acme's share. */
  private void flood(String refusal, Supplier<Optional<String>> step) {
    CompletableFuture<String> flood =
        CompletableFuture.supplyAsync(
            () ->
                Stream.generate(step)
                    .limit(2_000)
                    .filter(Optional::isPresent)
                    .findFirst()
                    .orElseThrow()
                    .orElseThrow(),
            task -> new Thread(task).start());
    await()
        .atMost(Duration.ofMinutes(8))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(500))
        .until(() -> {
          useEveryTable(beta);
          useEveryTable(root);
          return flood.isDone();
        });
    assertThat(flood.join()).contains(refusal);
    for (String who : List.of("beta", "admin")) {
      useEveryTable(keep(connect(who)));
    }
    var unused =
        FactsGrpc.newBlockingStub(root.api())
            .put(
                Requests.put("stele-auth/deny/acme")
                    .setBody(Requests.utf8("token:acme"))
                    .setHeader(newSession())
                    .build());
  }

  /** The first failure among calls that have ended. */
  private static Optional<String> failure(Collection<? extends Future<?>> calls, boolean waits) {
    for (Future<?> call : calls) {
      try {
        if (waits || call.isDone()) {
          Futures.getUnchecked(call);
        }
      } catch (UncheckedExecutionException e) {
        return Optional.of(e.getCause().toString());
      }
    }
    return Optional.empty();
  }

  @Test
  void sessions() {
    try (ExchangeCall pipeline = ExchangeCall.open(acme)) {
      flood(
          "tenant:acme has used up its share of the 100000 sessions",
          () -> {
            pipeline.send(
                Stream.generate(() ->
                        ExchangeCall.delete(
                            numbers.incrementAndGet(),
                            Requests.delete("desired/acme/a").setHeader(newSession())))
                    .limit(BATCH)
                    .toArray(PipelineCall[]::new));
            return Stream.generate(pipeline::next).limit(BATCH).toList().stream()
                .map(reported -> reported.answer().getRefused().getMessage())
                .filter(why -> !why.isEmpty())
                .findFirst();
          });
    }
  }

  @Test
  void leases() {
    flood(
        "tenant:acme has used up its share of the 100000 leases",
        () ->
            failure(
                Stream.generate(() ->
                        LeasesGrpc.newFutureStub(acme)
                            .acquire(
                                LeasesTest.acquire("acme/" + numbers.incrementAndGet(), "me")
                                    .setTtlMillis(3_600_000)
                                    .build()))
                    .limit(BATCH)
                    .toList(),
                true));
  }

  @Test
  void namedWatchers() {
    flood(
        "tenant:acme has used up its share of the 10000 named watchers",
        () -> {
          try (WatchCall watch = WatchCall.open(acme)) {
            return Stream.generate(() -> watch.send(named("acme")).next())
                .limit(BATCH)
                .filter(WatchResponse::hasRefused)
                .map(Object::toString)
                .findFirst();
          }
        });
  }

  @Test
  void connections() {
    // Clients connect at their first call. The share leaves seven connections free: enough for the
    // four that open after the flood, but not also for these four.
    useEveryTable(beta);
    useEveryTable(root);
    flood(
        "token:acme has used up its share of the 64 connections",
        () ->
            failure(
                List.of(
                    ClusterGrpc.newFutureStub(keep(connect("acme")).api())
                        .hello(HelloRequest.getDefaultInstance())),
                true));
  }

  @Test
  void passwordChecks() {
    RouteClient guesser = keep(connect("acme"));
    List<Future<?>> logins = new ArrayList<>();
    flood(
        "too many requests",
        () -> {
          Stream.generate(() ->
                  AuthGrpc.newFutureStub(guesser.etcd())
                      .authenticate(
                          AuthenticateRequest.newBuilder()
                              .setName("acme")
                              .setPassword("wrong")
                              .build()))
              .limit(BATCH)
              .forEach(logins::add);
          await()
              .atMost(RoutedCluster.TIMEOUT)
              .until(() -> logins.stream().filter(Future::isDone).count() > BATCH / 2);
          return logins.stream()
              .flatMap(login -> failure(List.of(login), false).stream())
              .filter(why -> why.contains("too many"))
              .findFirst();
        });
  }
}
