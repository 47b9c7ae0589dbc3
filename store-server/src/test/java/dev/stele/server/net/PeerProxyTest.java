// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.URI;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class PeerProxyTest {
  @Test
  void nodesNeverAskForTheJvmsProxy() throws InterruptedException, IOException {
    List<URI> asked = new CopyOnWriteArrayList<>();
    ProxySelector before = ProxySelector.getDefault();
    ProxySelector.setDefault(
        new ProxySelector() {
          @Override
          public List<Proxy> select(URI target) {
            asked.add(target);
            return List.of(Proxy.NO_PROXY);
          }

          @Override
          public void connectFailed(URI target, SocketAddress proxy, IOException cause) {}
        });
    try (LocalCluster cluster = LocalCluster.start(2);
        Socket socket = PeerChannels.socket()) {
      socket.connect(
          new InetSocketAddress(
              InetAddress.getLoopbackAddress(), cluster.node(0).httpAddress().port()));
      // The selector is the JVM's, and channels of earlier tests may still be reconnecting.
      List<String> own =
          Stream.of(0, 1)
              .flatMap(node ->
                  Stream.of(
                      cluster.address(node).api(),
                      cluster.address(node).raft(),
                      cluster.node(node).httpAddress().toString()))
              .toList();
      assertThat(asked)
          .noneMatch(
              target -> own.stream().anyMatch(address -> address.endsWith(":" + target.getPort())));
    } finally {
      ProxySelector.setDefault(before);
    }
  }
}
