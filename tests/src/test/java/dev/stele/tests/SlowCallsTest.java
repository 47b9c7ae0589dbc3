// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.FactKey;
import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ListOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.proxy.TcpProxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests calls that take long at a real node: on a slow link, and in a lease's queue. */
@Tag("integration")
final class SlowCallsTest {
  private static final FactKind<String> BLOB = Kinds.json("blob");

  /** Fits the proxy's buffer: gRPC closes a connection that accepts no byte for 3 s. */
  private static final int BYTES = 60_000;

  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static LocalCluster cluster;
  private static StoreClient direct;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(1);
    direct = client(cluster.endpoints().get(0), PATIENCE);
    direct.facts().declare(BLOB, KindPolicy.json().withMaxBodyBytes(256 << 10)).join();
  }

  @AfterAll
  static void stop() {
    direct.close();
    cluster.close();
  }

  private static StoreClient client(String endpoint, Duration timeout) {
    return StoreClient.builder()
        .endpoints(endpoint)
        .discovery(false)
        .requestTimeout(timeout)
        .build();
  }

  private static CompletableFuture<?> put(StoreClient store, String name, int bytes) {
    return store.facts().put(FactKey.of(BLOB, name), '"' + "x".repeat(bytes) + '"');
  }

  @Test
  void transfersOfHalfTheTimeoutSucceedAndAreSentOnce() throws Exception {
    put(direct, "large", BYTES).join();
    put(direct, "small", BYTES / 20).join();
    List<Function<StoreClient, CompletableFuture<?>>> transfers =
        List.of(
            store -> store.facts().get(FactKey.of(BLOB, "large")),
            store -> store.facts().list(BLOB, "large", ListOptions.defaults()),
            store -> put(store, "upload", BYTES),
            store -> twenty(i -> store.facts().list(BLOB, "small", ListOptions.defaults())),
            store -> twenty(i -> put(store, "burst/" + i, BYTES / 20)));
    List<AutoCloseable> open = new ArrayList<>();
    List<CompletableFuture<Long>> carried = new ArrayList<>();
    try {
      for (var transfer : transfers) {
        TcpProxy.Route link = TcpProxy.Route.to(cluster.endpoints().get(0));
        link.requests().shape(BYTES * 8L / 6, Duration.ZERO);
        link.responses().shape(BYTES * 8L / 6, Duration.ZERO);
        TcpProxy proxy = new TcpProxy(() -> link);
        StoreClient store = client(proxy.address(), Duration.ofSeconds(12));
        open.addAll(List.of(store, proxy));
        put(store, "connected", 1).join();
        carried.add(
            transfer
                .apply(store)
                .thenApply(
                    done -> Math.max(link.requests().carried(), link.responses().carried())));
      }
      assertThat(carried)
          .allSatisfy(bytes -> assertThat(bytes.join()).isBetween((long) BYTES, BYTES * 5L / 4));
    } finally {
      for (AutoCloseable each : open) {
        each.close();
      }
    }
  }

  private static CompletableFuture<?> twenty(Function<Integer, CompletableFuture<?>> call) {
    return CompletableFuture.allOf(
        IntStream.range(0, 20).mapToObj(call::apply).toArray(CompletableFuture<?>[]::new));
  }

  @Test
  void waitersOnSeveralConnectionsDoNotBlockOtherCalls() {
    checkCallsBesideWaiters(250);
  }

  /** A connection has 8,192 streams. */
  @Test
  @Tag("long")
  void moreWaitersThanStreamsDoNotBlockOtherCalls() {
    checkCallsBesideWaiters(8_500);
  }

  private static void checkCallsBesideWaiters(int count) {
    String name = "busy/" + count;
    LeaseOptions waiting = LeaseOptions.ttl(Duration.ofHours(1)).waitingUpTo(Duration.ofMinutes(5));
    try (StoreClient store = client(cluster.endpoints().get(0), PATIENCE)) {
      LeaseGrant busy = store.leases().grant(name, waiting).join();
      List<CompletableFuture<LeaseGrant>> waiters = new ArrayList<>();
      while (waiters.size() < count) {
        for (int i = 0; i < 250; i++) {
          waiters.add(store.leases().grant(name, waiting));
        }
        await()
            .atMost(PATIENCE)
            .until(() -> store.leases().get(name).join().orElseThrow().waiters() == waiters.size());
      }

      assertThat(store.leases().grant("free/" + count, waiting)).succeedsWithin(PATIENCE);
      assertThat(put(store, "beside", 1)).succeedsWithin(PATIENCE);
      assertThat(waiters).noneMatch(CompletableFuture::isDone);
      assertThat(store.leases().release(busy.lease())).succeedsWithin(PATIENCE);
      await().atMost(PATIENCE).until(() -> waiters.stream().anyMatch(CompletableFuture::isDone));
    }
  }
}
