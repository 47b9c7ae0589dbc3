// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.util.ReferenceCountUtil;
import java.time.Duration;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * Keeps a connection whose TLS handshake failed open until the client closes it, and discards its
 * input. A TLS 1.3 client sends its request before it reads the node's alert. If the socket were
 * closed by then, the client would see only "Broken pipe".
 */
final class LingeringClose extends ChannelDuplexHandler {
  /** The longest time for which the connection stays open. */
  private static final Duration LINGER = Duration.ofSeconds(2);

  private LingeringClose() {}

  static void install(Channel channel) {
    if (channel.isActive()) {
      channel.pipeline().addFirst(new LingeringClose());
    }
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    ScheduledFuture<?> timeout =
        context
            .executor()
            .schedule(
                () -> {
                  ChannelFuture unused = context.close();
                },
                LINGER.toMillis(),
                TimeUnit.MILLISECONDS);
    ChannelFuture unused =
        context.channel().closeFuture().addListener(end -> timeout.cancel(false));
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    ReferenceCountUtil.release(message);
  }

  @Override
  public void close(ChannelHandlerContext context, ChannelPromise promise) {
    ChannelFuture unused = context.channel().closeFuture().addListener(end -> promise.trySuccess());
  }
}
