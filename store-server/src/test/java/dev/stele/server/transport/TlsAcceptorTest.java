// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.TestTls;
import dev.stele.server.common.NodeTls;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.memory.MemoryBudget;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class TlsAcceptorTest {
  private static ByteBuf clientHello(NodeTls tls) throws SSLException {
    ByteBuffer hello = ByteBuffer.allocate(32 << 10);
    tls.context().orElseThrow().engineTo("n1").wrap(ByteBuffer.allocate(0), hello);
    return Unpooled.copiedBuffer(hello.flip());
  }

  @Test
  @Tag("integration")
  void onlyConnectionWithoutHelloGivesUpItsHandshakePlace(@TempDir Path folder) throws Exception {
    NodeTls tls = new TestTls(folder, "test").node("n1", NodeTls.Mode.REQUIRE);
    EmbeddedChannel begun = new EmbeddedChannel();
    EmbeddedChannel silent = new EmbeddedChannel();
    MemoryBudget budget = new MemoryBudget(new HeapShares(256L << 20), () -> 0);
    ConnectionLimiter limiter =
        new ConnectionLimiter("n1", 8, budget, tls, begun.eventLoop(), new SimpleMeterRegistry());
    CompletableFuture<Boolean> finished = new CompletableFuture<>();
    try {
      for (int i = 0; i < 2 * TlsAcceptor.THREADS; i++) {
        limiter.cryptography().execute(finished::join);
      }
      EmbeddedChannel listener =
          new EmbeddedChannel(limiter.acceptor("grpc", tls.context(), false));
      listener.writeInbound(begun, silent);
      begun.writeInbound(clientHello(tls));
      silent.writeInbound(clientHello(tls).writerIndex(1));

      await()
          .pollInSameThread()
          .atMost(Duration.ofSeconds(30))
          .until(() -> {
            EmbeddedChannel next = new EmbeddedChannel();
            listener.writeInbound(next);
            return next.isOpen();
          });
      silent.runPendingTasks();
      assertThat(silent.isOpen()).isFalse();
      assertThat(begun.isOpen()).isTrue();
      assertThat(limiter.open()).isEqualTo(2);
    } finally {
      limiter.close();
      finished.complete(true);
    }
  }

  /** A full node with admins, whose handshake threads are blocked. */
  private static final class FullNode implements AutoCloseable {
    final EmbeddedChannel timer = new EmbeddedChannel();
    final SimpleMeterRegistry meters = new SimpleMeterRegistry();
    private final CompletableFuture<Boolean> finished = new CompletableFuture<>();
    private final NodeTls tls;
    private final ConnectionLimiter limiter;
    private final EmbeddedChannel listener;

    FullNode(Path folder) throws Exception {
      int limit = 8 * TlsAcceptor.BACKLOG;
      tls = new TestTls(folder, "test").node("n1", NodeTls.Mode.REQUIRE);
      MemoryBudget budget = new MemoryBudget(new HeapShares(256L << 20), () -> 0);
      limiter = new ConnectionLimiter("n1", limit, budget, tls, timer.eventLoop(), meters);
      limiter.admins(() -> true);
      for (int i = 0; i < 2 * TlsAcceptor.THREADS; i++) {
        limiter.cryptography().execute(finished::join);
      }
      EmbeddedChannel plaintext = new EmbeddedChannel(limiter.plaintextAcceptor("etcd"));
      for (int i = 0; i < limit; i++) {
        plaintext.writeInbound(new EmbeddedChannel());
      }
      listener = new EmbeddedChannel(limiter.acceptor("etcd", tls.context(), false));
    }

    EmbeddedChannel connect() {
      EmbeddedChannel channel = new EmbeddedChannel();
      listener.writeInbound(channel);
      return channel;
    }

    void beginHandshake() throws SSLException {
      connect().writeInbound(clientHello(tls));
    }

    double dropped() {
      return meters.get("stele.rejected").tag("reason", "TOO_MANY_CONNECTIONS").counter().count();
    }

    @Override
    public void close() {
      limiter.close();
      finished.complete(true);
    }
  }

  @Test
  void probationDoesNotEndWhileTheHandshakeIsQueued(@TempDir Path folder) throws Exception {
    try (FullNode node = new FullNode(folder)) {
      node.beginHandshake();
      EmbeddedChannel silent = node.connect();
      node.timer.advanceTimeBy(ConnectionLimiter.PROBATION.toMillis(), TimeUnit.MILLISECONDS);
      node.timer.runPendingTasks();
      assertThat(silent.isOpen()).isFalse();
      assertThat(node.dropped()).isEqualTo(1);
    }
  }

  @Test
  void fullNodeRefusesClientsWhileHandshakesAreBackedUp(@TempDir Path folder) throws Exception {
    try (FullNode node = new FullNode(folder)) {
      for (int i = 0; i < TlsAcceptor.BACKLOG; i++) {
        node.beginHandshake();
      }
      assertThat(node.dropped()).isZero();
      assertThat(node.connect().isOpen()).isFalse();
    }
  }

  @Test
  void closesClientThatKeepsSendingWhileItsHandshakeIsQueued(@TempDir Path folder)
      throws Exception {
    NodeTls tls = new TestTls(folder, "test").node("n1", NodeTls.Mode.REQUIRE);
    EmbeddedChannel client = new EmbeddedChannel();
    MemoryBudget budget = new MemoryBudget(new HeapShares(256L << 20), () -> 0);
    ConnectionLimiter limiter =
        new ConnectionLimiter("n1", 8, budget, tls, client.eventLoop(), new SimpleMeterRegistry());
    CompletableFuture<Boolean> finished = new CompletableFuture<>();
    try {
      CountDownLatch busy = new CountDownLatch(TlsAcceptor.THREADS);
      for (int i = 0; i < TlsAcceptor.THREADS; i++) {
        limiter
            .cryptography()
            .execute(() -> {
              busy.countDown();
              finished.join();
            });
      }
      busy.await();
      new EmbeddedChannel(limiter.acceptor("grpc", tls.context(), false)).writeInbound(client);

      client.writeInbound(clientHello(tls));
      client.writeInbound(Unpooled.buffer().writeZero(1 << 10));
      assertThat(client.isOpen()).isTrue();

      ByteBuf excess = Unpooled.buffer().writeZero(16 << 10);
      client.pipeline().fireChannelRead(excess);
      assertThat(client.isOpen()).isFalse();
      assertThat(excess.refCnt()).isZero();
    } finally {
      limiter.close();
      finished.complete(true);
    }
  }
}
