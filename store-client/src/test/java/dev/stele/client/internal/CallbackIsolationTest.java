// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseListener;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseStatus;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that no executor of the application brings its code onto a transport thread. */
@Tag("integration")
final class CallbackIsolationTest {
  private static final Duration ENOUGH = Duration.ofSeconds(30);
  private static final Executor REJECTING =
      task -> {
        throw new RejectedExecutionException("full");
      };

  private final FakeNode node = new FakeNode(FakeCluster.header("n", "n", 1, 10));
  private final CompletableFuture<Void> end = new CompletableFuture<>();
  private Server server;

  @BeforeEach
  void serve() throws IOException {
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    node.services().forEach(builder::addService);
    server = builder.directExecutor().build().start();
  }

  @AfterEach
  void stop() throws InterruptedException {
    end.complete(null);
    server.shutdownNow().awaitTermination();
  }

  private StoreClientBuilder builder() {
    return StoreClient.builder().endpoints("127.0.0.1:" + server.getPort()).requestTimeout(ENOUGH);
  }

  @Test
  void rejectedCallbackMayWaitForAnotherRequest() {
    try (StoreClient client = builder().callbackExecutor(REJECTING).build()) {
      for (int i = 0; i < 20; i++) {
        assertThat(
                client
                    .facts()
                    .get(Keys.raw("x/a"))
                    .thenApply(first -> client.facts().get(Keys.raw("x/b")).join()))
            .succeedsWithin(ENOUGH);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void blockedListenerOnARejectingOrDirectExecutorStopsNoRenewal(boolean rejects) throws Exception {
    try (StoreClient client =
        builder().watchExecutor(rejects ? REJECTING : Runnable::run).build()) {
      CompletableFuture<String> blocked = new CompletableFuture<>();
      client
          .watch(Selector.all())
          .from(11)
          .start(batch -> {
            blocked.complete(Thread.currentThread().getName());
            end.join();
          });
      await()
          .atMost(ENOUGH)
          .until(() -> node.watches.streams.stream().anyMatch(it -> !it.creates().isEmpty()));
      node.watches.last().begins().events(false, FakeWatches.put(11, "x/a"));
      assertThat(blocked.get(30, TimeUnit.SECONDS)).startsWith("stele-client-watch-");

      Semaphore renewals = new Semaphore(0);
      LeaseHandle lease =
          client.leases().acquire("a", LeaseOptions.ttl(Duration.ofSeconds(9))).join();
      lease.addListener(
          new LeaseListener() {
            @Override
            public void onStatus(LeaseHandle handle, LeaseStatus status) {}

            @Override
            public void onRenewed(LeaseHandle handle, Duration roundTrip) {
              renewals.release();
            }
          });
      assertThat(renewals.tryAcquire(30, TimeUnit.SECONDS)).isTrue();
    }
  }
}
