// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.TestTls;
import dev.stele.server.common.NodeTls;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.memory.MemoryBudget;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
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
          .until(
              () -> {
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
            .execute(
                () -> {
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
