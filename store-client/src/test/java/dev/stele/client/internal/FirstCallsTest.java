// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.internal.transport.StartingChannels;
import io.grpc.Attributes;
import io.grpc.Server;
import io.grpc.ServerTransportFilter;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a client's first calls load: Netty takes a second of processor time. */
class FirstCallsTest {
  private static final FactKey<byte[]> KEY = Keys.raw("blobs/logo");

  /** On a busy machine, too. */
  private static final Duration ENOUGH = Duration.ofSeconds(30);

  /** Of other tests in this process. */
  private final Set<Thread> others = Thread.getAllStackTraces().keySet();

  private final FakeNode node = new FakeNode(FakeCluster.header("n", "n", 1, 10));
  private final AtomicInteger connections = new AtomicInteger();
  private Server server;

  @BeforeEach
  void serve() throws IOException {
    serve(0);
  }

  private void serve(int port) throws IOException {
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    builder.addTransportFilter(
        new ServerTransportFilter() {
          @Override
          public Attributes transportReady(Attributes attributes) {
            connections.incrementAndGet();
            return attributes;
          }
        });
    node.services().forEach(builder::addService);
    server = builder.directExecutor().build().start();
  }

  @AfterEach
  void stop() throws InterruptedException {
    server.shutdownNow().awaitTermination();
  }

  @Test
  void aProgramOfFewCallsNeverLoadsNetty() {
    try (StoreClient client = client()) {
      client.facts().get(KEY).join();
      client.facts().put(KEY, new byte[1]).join();
      assertThat(Thread.getAllStackTraces().keySet())
          .filteredOn(thread -> !others.contains(thread))
          .extracting(Thread::getName)
          .noneMatch(name -> name.startsWith(DefaultStoreClient.CALL_THREAD + "-"))
          .doesNotContain(StartingChannels.LOADER_THREAD);
    }
    assertThat(node.calls()).isEqualTo(2);
    assertThat(node.pipeline.streams).isEmpty();
  }

  @Test
  void callsInSequenceShareOneConnection() {
    try (StoreClient client = builder().shortLived(true).discovery(false).build()) {
      for (int i = 0; i < 10; i++) {
        client.facts().get(KEY).join();
      }
      assertThat(connections).hasValue(1);
    }
  }

  @Test
  void aConnectionThatTheNodeClosedIsNotReused() throws Exception {
    try (StoreClient client = builder().sessions(false).build()) {
      client.facts().get(KEY).join();
      int port = server.getPort();
      stop();
      serve(port);
      // Without a session, a write into the closed connection would have an unknown outcome.
      client.facts().put(KEY, new byte[1]).join();
    }
    assertThat(node.calls()).isEqualTo(2);
  }

  @Test
  void theFirstCallUsesTheProxyOfTheJvm() throws IOException {
    ProxySelector before = ProxySelector.getDefault();
    try (ServerSocket proxy = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());
        StoreClient client = client()) {
      ProxySelector.setDefault(ProxySelector.of((InetSocketAddress) proxy.getLocalSocketAddress()));
      proxy.setSoTimeout((int) ENOUGH.toMillis());
      var unused = client.facts().get(KEY);
      try (Socket tunnel = proxy.accept()) {
        String connect = "CONNECT 127.0.0.1:" + server.getPort();
        assertThat(tunnel.getInputStream().readNBytes(connect.length()))
            .asString()
            .isEqualTo(connect);
      }
    } finally {
      ProxySelector.setDefault(before);
    }
    assertThat(connections).hasValue(0);
  }

  @Test
  void whoGoesOnCallingSharesOneStreamSoon() {
    try (StoreClient client = client()) {
      await()
          .atMost(ENOUGH)
          .until(
              () -> {
                client.facts().get(KEY).join();
                return node.pipeline.calls() > 0;
              });
    }
  }

  /** Each call by a socket has a thread. */
  @Test
  void aCrowdAtTheBeginningWaitsForNetty() {
    try (StoreClient client = client()) {
      List<CompletableFuture<?>> reads = new ArrayList<>();
      for (int i = 0; i < 1_000; i++) {
        reads.add(client.facts().get(KEY));
      }
      reads.forEach(CompletableFuture::join);
    }
    assertThat(node.pipeline.calls()).isGreaterThanOrEqualTo(1_000 - StartingChannels.MOST_CALLS);
    assertThat(node.calls()).isEqualTo(1_000);
  }

  /** As for a command that turns out to make thousands of requests. */
  @Test
  void aShortLivedClientThatGoesOnSharesOneStreamToo() {
    try (StoreClient client = builder().shortLived(true).build()) {
      for (int i = 0; i < StartingChannels.MOST_CALLS; i++) {
        client.facts().get(KEY).join();
      }
      assertThat(node.pipeline.streams).isEmpty();
      for (int i = 0; i < 100; i++) {
        client.facts().get(KEY).join();
      }
    }
    assertThat(node.pipeline.calls()).isEqualTo(100);
  }

  private StoreClient client() {
    return builder().build();
  }

  private StoreClientBuilder builder() {
    return StoreClient.builder().endpoints("127.0.0.1:" + server.getPort()).requestTimeout(ENOUGH);
  }
}
