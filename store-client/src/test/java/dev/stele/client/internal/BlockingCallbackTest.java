// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.awaitility.Awaitility.await;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.DesiredState;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests callbacks that block, with the default settings. */
@Tag("integration")
final class BlockingCallbackTest {
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");
  private static final DesiredState THREE = DesiredState.replicas(3);

  /** More than any thread pool starts with. */
  private static final int MANY = 40;

  private final FakeNode node = new FakeNode(FakeCluster.header("n", "n", 1, 10));
  private final Server server = serve(node);
  private final CountDownLatch end = new CountDownLatch(1);

  private static Server serve(FakeNode node) {
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    node.services().forEach(builder::addService);
    try {
      return builder.directExecutor().build().start();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @AfterEach
  void stop() throws InterruptedException {
    end.countDown();
    server.shutdownNow().awaitTermination();
  }

  private StoreClient client(Duration timeout) {
    return StoreClient.builder()
        .endpoints("127.0.0.1:" + server.getPort())
        .requestTimeout(timeout)
        .build();
  }

  @Test
  void callbackMayBlockOnAnotherRequest() throws Exception {
    try (StoreClient client = client(Duration.ofSeconds(60))) {
      List<CompletableFuture<?>> all = new ArrayList<>();
      for (int i = 0; i < MANY; i++) {
        all.add(
            client
                .facts()
                .put(WEB, THREE)
                .thenApply(Fact::key)
                .thenApply(key -> client.facts().get(key).join()));
      }
      CompletableFuture.allOf(all.toArray(CompletableFuture[]::new)).get(50, TimeUnit.SECONDS);
    }
  }

  @Test
  void aTimeOutFiresWhileCallbacksBlock() throws InterruptedException {
    try (StoreClient client = client(Duration.ofSeconds(2))) {
      for (int i = 0; i < 4; i++) {
        await().pollInSameThread().until(() -> blocksACallback(client));
      }
      for (int i = 0; i < 100; i++) {
        node.isSilent();
      }
      Failures.of(client.facts().get(WEB), UnavailableException.class);
    }
  }

  /** Returns false if the request had ended already, so that its callback ran on this thread. */
  private boolean blocksACallback(StoreClient client) {
    Thread caller = Thread.currentThread();
    CompletableFuture<Boolean> blocks = new CompletableFuture<>();
    var unused =
        client
            .facts()
            .put(WEB, THREE)
            .whenComplete((fact, failure) -> {
              blocks.complete(!Thread.currentThread().equals(caller));
              if (blocks.join()) {
                block();
              }
            });
    return blocks.orTimeout(30, TimeUnit.SECONDS).join();
  }

  private void block() {
    try {
      end.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
