// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import java.time.Duration;

/** Limits of one connection, which are the same at every listener for calls. */
public final class TransportLimits {
  /** Detects clients that disappeared without closing their connection. */
  public static final Duration KEEPALIVE = Duration.ofSeconds(30);

  public static final Duration KEEPALIVE_TIMEOUT = Duration.ofSeconds(10);
  public static final int RESETS_MAX = 1_000;
  public static final Duration RESETS_WINDOW = Duration.ofSeconds(10);

  /** The HTTP/2 window of a stream: this many bytes may arrive before any memory is reserved. */
  public static final int FIRST_WINDOW_BYTES = 16 << 10;

  /**
   * The window of a connection, and the most that a reserved request adds to that of its stream.
   */
  public static final int WINDOW_BYTES = 256 << 10;

  /**
   * Reads of a node's connection in one turn of the event loop. It carries the calls of many
   * clients, each of which has one read on a connection of its own.
   */
  static final int PEER_READS = 32;

  /** Reads from a connection pause while its unwritten bytes exceed the high watermark. */
  public static final WriteBufferWaterMark WRITE_BUFFERS =
      new WriteBufferWaterMark(16 << 10, 32 << 10);

  private TransportLimits() {}

  /**
   * For one connection, which keeps a buffer of this size if it has sent half a frame. One read in
   * each turn of the event loop keeps the turns short while many connections are busy.
   */
  public static RecvByteBufAllocator readBuffers() {
    return new AdaptiveRecvByteBufAllocator(1 << 10, 4 << 10, 16 << 10).maxMessagesPerRead(1);
  }
}
