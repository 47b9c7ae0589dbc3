// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.time.Duration;

/** Limits of one call. */
public final class CallLimits {
  /** The longest JSON request. Base64 and escapes make it longer than its Protobuf. */
  public static final int JSON_MAX_BYTES = 2 * ApiSettings.REQUEST_MAX_BYTES;

  /** A response up to this size is covered by the reservation of its call. */
  public static final int FREE_RESPONSE_BYTES = 1 << 10;

  /**
   * A stream whose client reads nothing for this long is aborted if other calls need its memory.
   */
  public static final Duration STALL_TIME = Duration.ofSeconds(5);

  /**
   * How long a stream's request may wait for memory. Ending the stream costs more than that wait.
   */
  public static final Duration STREAM_MEMORY_WAIT = Duration.ofSeconds(30);

  /** The timeout for a caller to send its request, measured from the headers. */
  public static final Duration REQUEST_TIME = Duration.ofSeconds(10);

  /** The timeout for a caller to read the response, measured from the call's deadline. */
  public static final Duration REPLY_TIME = Duration.ofSeconds(10);

  private CallLimits() {}
}
