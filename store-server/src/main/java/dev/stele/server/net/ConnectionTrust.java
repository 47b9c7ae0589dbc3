// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import dev.stele.tls.ServerTls;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.Future;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Closes a connection when the other side's certificate is no longer trusted. */
public final class ConnectionTrust {
  /** Calls in flight may finish, so that a planned rotation fails none. */
  private static final Duration CLOSE_GRACE = Duration.ofSeconds(5);

  private static final Logger log = LoggerFactory.getLogger(ConnectionTrust.class);

  private ConnectionTrust() {}

  /** Call this when the handshake of {@code engine} has succeeded. */
  public static void monitor(Channel channel, ServerTls tls, SSLEngine engine) {
    Runnable end = tls.monitor(engine, why -> close(channel, why));
    ChannelFuture unused = channel.closeFuture().addListener(closed -> end.run());
  }

  /** The same for a new channel, to which gRPC has yet to add TLS. */
  static void monitorAfterHandshake(Channel channel, ServerTls tls) {
    channel
        .pipeline()
        .addFirst(
            new ChannelInboundHandlerAdapter() {
              @Override
              public void channelRead(ChannelHandlerContext context, Object message) {
                SslHandler ssl = context.pipeline().get(SslHandler.class);
                if (ssl != null) {
                  Future<?> unused =
                      ssl.handshakeFuture()
                          .addListener(ended -> {
                            if (ended.isSuccess()) {
                              monitor(channel, tls, ssl.engine());
                            }
                          });
                  context.pipeline().remove(this);
                }
                context.fireChannelRead(message);
              }
            });
  }

  private static void close(Channel channel, String why) {
    log.warn(
        "closing the connection with {}, which is no longer trusted: {}",
        channel.remoteAddress(),
        why);
    try {
      Future<?> unused = channel.close();
      // Bypasses the HTTP handlers, which would wait for all streams.
      unused =
          channel
              .eventLoop()
              .schedule(
                  () -> channel.unsafe().close(channel.voidPromise()),
                  CLOSE_GRACE.toMillis(),
                  TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException stopping) {
      // The event loop closes its channels.
    }
  }
}
