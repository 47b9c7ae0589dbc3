// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.application;

import com.google.protobuf.StringValue;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.MemberHandle;
import dev.stele.client.Registration;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolver.ConfigOrError;
import io.grpc.NameResolver.Listener2;
import io.grpc.NameResolver.ResolutionResult;
import io.grpc.NameResolver.ServiceConfigParser;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** What an application does with the store, on its own class path. It throws what goes wrong. */
public final class Application implements Consumer<String> {
  private static final long MAX_WAIT_SECONDS = 30;

  @Override
  public void accept(String endpoints) {
    CompletableFuture<String> seen = new CompletableFuture<>();
    Endpoint web = new Endpoint("web", "127.0.0.1:9", 1, Map.of());
    try (StoreClient store =
            StoreClient.builder()
                .endpoints(endpoints)
                .requestTimeout(Duration.ofSeconds(MAX_WAIT_SECONDS))
                .build();
        Watch watch =
            store
                .watch(Selector.prefix("desired/"))
                .from(1)
                .start(batch -> seen.complete(batch.events().get(0).key().toString()));
        MemberHandle member =
            store
                .members()
                .register(Registration.of("a", "127.0.0.1:9").withEndpoint(web))
                .join()) {
      store
          .facts()
          .guardedBy(member.lease())
          .put(Keys.desired("a"), DesiredState.replicas(3))
          .join();
      check("desired/a", wait(seen));
      store(
          store,
          Kinds.json("machine", Machine.class),
          KindPolicy.json().withJsonSchema("{ \"required\": [\"zone\"] }\n"),
          new Machine("eu", 8));
      FactKind<Machine> typed = Kinds.json("typed", Machine.class);
      store(store, typed, KindPolicy.of(typed), new Machine("eu", 8));
      store(
          store,
          Kinds.protobuf("message", StringValue.getDefaultInstance()),
          KindPolicy.bytes(),
          StringValue.of("text"));
      check(
          List.of(
              new EquivalentAddressGroup(
                  new InetSocketAddress(InetAddress.getLoopbackAddress(), 9))),
          wait(resolve("stele:///" + endpoints + "/web")));
    }
  }

  record Machine(String zone, int cpus) {}

  private static <T> void store(StoreClient store, FactKind<T> kind, KindPolicy policy, T body) {
    KindPolicy created = wait(store.facts().declare(kind, policy));
    check(created, wait(store.facts().declare(kind, policy)));
    check(body, wait(store.facts().put(FactKey.of(kind, "a"), body)).body());
    check(body, wait(store.facts().get(FactKey.of(kind, "a"))).fact().orElseThrow().body());
  }

  /** As a channel of this gRPC finds out where a target is. */
  private static CompletableFuture<List<EquivalentAddressGroup>> resolve(String target) {
    CompletableFuture<List<EquivalentAddressGroup>> found = new CompletableFuture<>();
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    NameResolver resolver =
        NameResolverRegistry.getDefaultRegistry()
            .asFactory()
            .newNameResolver(
                URI.create(target),
                NameResolver.Args.newBuilder()
                    .setDefaultPort(443)
                    .setProxyDetector(address -> null)
                    .setSynchronizationContext(
                        new SynchronizationContext((thread, e) -> found.completeExceptionally(e)))
                    .setServiceConfigParser(
                        new ServiceConfigParser() {
                          @Override
                          public ConfigOrError parseServiceConfig(Map<String, ?> config) {
                            return ConfigOrError.fromConfig(config);
                          }
                        })
                    .setScheduledExecutorService(timer)
                    .build());
    resolver.start(
        new Listener2() {
          @Override
          @SuppressWarnings("deprecation") // the older gRPC knows nothing else
          public void onResult(ResolutionResult result) {
            found.complete(result.getAddresses());
          }

          @Override
          public void onError(Status status) {
            found.completeExceptionally(status.asException());
          }
        });
    return found.whenComplete((addresses, failure) -> {
      resolver.shutdown();
      timer.shutdown();
    });
  }

  private static <T> T wait(CompletableFuture<T> future) {
    return future.orTimeout(MAX_WAIT_SECONDS, TimeUnit.SECONDS).join();
  }

  private static void check(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + expected + ", was " + actual);
    }
  }
}
