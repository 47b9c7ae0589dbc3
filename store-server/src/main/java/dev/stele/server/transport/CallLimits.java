// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.time.Duration;

/** Limits of one call. */
public final class CallLimits {
  /** The longest JSON request. Base64 and escapes make it longer than its Protobuf. */
  public static final int JSON_MAX_BYTES = 2 * ApiSettings.REQUEST_MAX_BYTES;

  /** A response up to this size is covered by the reservation of its call. */
  public static final int FREE_RESPONSE_BYTES = 1 << 10;

  /** A stream that takes nothing for this long is cut if others need its memory. */
  public static final Duration STALL_TIME = Duration.ofSeconds(5);

  /** The longest wait of a stream's request for memory. Ending the stream costs more than that. */
  public static final Duration STREAM_MEMORY_WAIT = Duration.ofSeconds(30);

  /** Time that a caller has to send its request, from the headers on. */
  public static final Duration REQUEST_TIME = Duration.ofSeconds(10);

  /** Time that a caller has to take the answer, after the call's deadline. */
  public static final Duration REPLY_TIME = Duration.ofSeconds(10);

  private CallLimits() {}
}
