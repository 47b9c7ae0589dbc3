// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.transport.CallLimits;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;

/** Chooses the version of HTTP by a connection's first bytes, with or without TLS. */
final class ProtocolSwitch extends ByteToMessageDecoder {
  /** How HTTP/2's preface begins. HTTP/1.1 reserves this method for it. */
  private static final byte[] HTTP2 = "PRI ".getBytes(StandardCharsets.US_ASCII);

  private final Link link;
  private final Dispatcher dispatcher;
  private @Nullable ScheduledFuture<?> timeout;

  ProtocolSwitch(Link link, Dispatcher dispatcher) {
    this.link = link;
    this.dispatcher = dispatcher;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    long acceptedNanos = link.nanos();
    timeout =
        link.every(() -> {
          if (link.hasPassed(CallLimits.REQUEST_TIME, acceptedNanos)) {
            Link.cut(link.channel);
          }
        });
  }

  @Override
  protected void handlerRemoved0(ChannelHandlerContext context) {
    if (timeout != null) {
      timeout.cancel(false);
    }
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    if (in.readableBytes() < HTTP2.length || !link.channel.isActive()) {
      return;
    }
    if (Arrays.equals(HTTP2, ByteBufUtil.getBytes(in, in.readerIndex(), HTTP2.length))) {
      if (!dispatcher.servesHttp2()) {
        // Close before the settings frame, after which a client considers the connection usable.
        Link.cut(link.channel);
        return;
      }
      context.pipeline().addLast(Http2Handler.create(link, dispatcher));
    } else {
      Http1Handler.install(link, dispatcher);
    }
    context.pipeline().remove(this);
  }

  /** The connection broke, or its TLS handshake failed, which is logged where it happens. */
  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    ChannelFuture unused = context.close();
  }
}
