// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import io.grpc.Attributes;
import io.grpc.Server;
import io.grpc.ServerTransportFilter;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how a new client connects. */
@Tag("integration")
class FirstCallsTest {
  private static final FactKey<byte[]> KEY = Keys.raw("blobs/logo");

  /** On a busy machine, too. */
  private static final Duration ENOUGH = Duration.ofSeconds(30);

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
  void callsInSequenceShareOneConnection() {
    try (StoreClient client = builder().discovery(false).build()) {
      for (int i = 0; i < 10; i++) {
        client.facts().get(KEY).join();
      }
      assertThat(connections).hasValue(1);
      assertThat(node.pipeline.calls()).isEqualTo(10);
    }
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

  private StoreClient client() {
    return builder().build();
  }

  private StoreClientBuilder builder() {
    return StoreClient.builder().endpoints("127.0.0.1:" + server.getPort()).requestTimeout(ENOUGH);
  }
}
