// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.port.NodeAddress;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class PeerChannelsTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(40);

  @Test
  void idlePlaintextConnectionIsClosedOnlyUnderAllow() throws IOException, InterruptedException {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    Server peer = NettyServerBuilder.forAddress(any).build().start();
    NodeAddress node = new NodeAddress("n1", "127.0.0.1:" + peer.getPort(), "");
    try (PeerChannels channels = new PeerChannels("peer-channels-test")) {
      ManagedChannel off = channels.to(node, Optional.empty(), Mode.OFF).build();
      ManagedChannel allow = channels.to(node, Optional.empty(), Mode.ALLOW).build();
      try {
        // In this order, so that the same timeout would close the first one first.
        connect(off);
        connect(allow);
        await().atMost(MAX_WAIT).until(() -> allow.getState(false) == ConnectivityState.IDLE);
        assertThat(off.getState(false)).isEqualTo(ConnectivityState.READY);
        connect(allow);
      } finally {
        off.shutdownNow();
        allow.shutdownNow();
      }
    } finally {
      peer.shutdownNow().awaitTermination();
    }
  }

  private static void connect(ManagedChannel channel) {
    await().atMost(MAX_WAIT).until(() -> channel.getState(true) == ConnectivityState.READY);
  }
}
