// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("integration")
final class TcpProxyTest {
  @Test
  @Timeout(30)
  void aSlowLinkDeliversEverythingButNoSoonerThanItsBandwidthAndDelayAllow() throws Exception {
    byte[] sent = new byte[500_000];
    new Random(1).nextBytes(sent);
    LinkDirection direction = new LinkDirection();
    direction.shape(10_000_000, Duration.ofMillis(125));

    try (ServerSocket server = new ServerSocket(0, 2, InetAddress.getLoopbackAddress());
        TcpProxy proxy =
            new TcpProxy(() ->
                new Route(
                    (InetSocketAddress) server.getLocalSocketAddress(),
                    direction,
                    new LinkDirection()));
        Socket sender =
            new Socket(server.getInetAddress(), Route.to(proxy.address()).server().getPort());
        Socket receiver = server.accept()) {
      long began = System.nanoTime();
      FutureTask<byte[]> received = new FutureTask<>(receiver.getInputStream()::readAllBytes);
      new Thread(received).start();
      new Thread(new FutureTask<>(() -> send(sent, sender))).start();

      assertThat(received.get()).isEqualTo(sent);
      assertThat(Duration.ofNanos(System.nanoTime() - began))
          .isGreaterThanOrEqualTo(Duration.ofMillis(400 + 125));
    }
  }

  private static int send(byte[] bytes, Socket socket) throws IOException {
    socket.getOutputStream().write(bytes);
    socket.shutdownOutput();
    return bytes.length;
  }
}
