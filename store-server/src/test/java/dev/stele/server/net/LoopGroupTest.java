// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.transport.EventLoops;
import io.netty.channel.Channel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A shutdown that begins while a loop runs its tasks must close the loop's channels too. */
@Tag("integration")
final class LoopGroupTest {
  @Test
  void closesChannelsWithTheListenersPoller() throws InterruptedException {
    try (EventLoops loops = new EventLoops("stele-api", 1)) {
      assertCloses(loops.group(), loops.serverChannel());
    }
  }

  @Test
  void closesChannelsWithoutEpoll() throws InterruptedException {
    assertCloses(
        new LoopGroup("stele-api", 1, NioIoHandler.newFactory()), new NioServerSocketChannel());
  }

  private static void assertCloses(LoopGroup group, Channel channel) throws InterruptedException {
    assertThat(group.register(channel).await().isSuccess()).isTrue();
    group.execute(() -> {
      Future<?> unused = group.shutdownGracefully(0, 2, TimeUnit.SECONDS);
    });

    assertThat(group.awaitTermination(30, TimeUnit.SECONDS)).isTrue();
    assertThat(channel.isOpen()).isFalse();
  }
}
