// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.transport.Connection;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import org.jspecify.annotations.Nullable;

/**
 * Accounts for the bytes that Netty's decoders keep of an incomplete head or frame. No flow control
 * covers them, so a connection that adds to an overdrawn pool is closed.
 */
final class PartialInput extends ChannelInboundHandlerAdapter {
  /** Smaller amounts are covered by the connection's reservation. */
  private static final int FREE_BYTES = 1 << 10;

  /** The buffer grows by doubling, and headers are also decoded to strings. */
  private static final int COPIES = 2;

  private final Connection connection;
  private final Account memory;
  private @Nullable Reservation held;
  private int unparsed;
  private int lastRead;

  PartialInput(Connection connection) {
    this.connection = connection;
    memory = connection.memory();
  }

  /** The decoder has passed on a head or data of about {@code bytes}. */
  void parsed(int bytes) {
    unparsed = Math.max(0, Math.min(unparsed, lastRead) - bytes);
  }

  /** The decoder has passed on a frame, and keeps {@code bytes} that follow it. */
  void remaining(int bytes) {
    unparsed = bytes;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (message instanceof ByteBuf bytes) {
      lastRead = bytes.readableBytes();
      // The decoders' own limits end a longer head or frame.
      unparsed = Math.min(unparsed + lastRead, 2 * Exchange.FRAME_BYTES);
    }
    context.fireChannelRead(message);
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    context.fireChannelReadComplete();
    if (unparsed > FREE_BYTES) {
      if (held == null) {
        held = memory.record(Purpose.CONNECTION, 0);
      }
      held.adjust((long) COPIES * unparsed);
      if (memory.isOverdrawn()) {
        memory.rejected();
        connection.shed();
      }
    } else if (held != null) {
      held.close();
      held = null;
    }
  }
}
