// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import io.grpc.netty.shaded.io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.RecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.WriteBufferWaterMark;
import java.time.Duration;

/** Limits of one connection, which are the same at every listener for calls. */
public final class TransportLimits {
  /** Finds clients that went away without closing their connection. */
  public static final Duration KEEPALIVE = Duration.ofSeconds(30);

  public static final Duration KEEPALIVE_TIMEOUT = Duration.ofSeconds(10);
  public static final int RESETS_MAX = 1_000;
  public static final int RESETS_WINDOW_SECONDS = 10;

  /** HTTP/2's window of a new stream: so many bytes may arrive before any memory is reserved. */
  public static final int FIRST_WINDOW_BYTES = 16 << 10;

  /** The window of a connection, and of a stream whose requests have their memory. */
  public static final int WINDOW_BYTES = 256 << 10;

  /**
   * A connection that has sent half a frame keeps a buffer of this size. Few reads in a row leave
   * the event loop to other connections sooner.
   */
  public static final RecvByteBufAllocator READ_BUFFERS =
      new AdaptiveRecvByteBufAllocator(1 << 10, 4 << 10, 16 << 10).maxMessagesPerRead(4);

  /** A connection is not read while more than the second number of bytes wait to be written. */
  public static final WriteBufferWaterMark WRITE_BUFFERS =
      new WriteBufferWaterMark(16 << 10, 32 << 10);

  private TransportLimits() {}
}
