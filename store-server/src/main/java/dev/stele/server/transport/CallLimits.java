// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.time.Duration;

/** Limits of one call. */
public final class CallLimits {
  /** The longest JSON request. Base64 and escapes make it longer than its Protobuf. */
  public static final int JSON_MAX_BYTES = 2 * ApiSettings.REQUEST_MAX_BYTES;

  /** A response up to this size is covered by the reservation of its call. */
  public static final int FREE_RESPONSE_BYTES = 1 << 10;

  /** A call whose client reads nothing for this long is aborted if other calls need memory. */
  public static final Duration STALL_TIME = Duration.ofSeconds(5);

  /**
   * How long a client may pause within a request while memory is plentiful. A garbage collection or
   * a busy machine can stop it for many seconds, and the cut would fail all calls of its pipeline.
   */
  public static final Duration PAUSE_TIME = Duration.ofSeconds(60);

  /** How long a client may otherwise send nothing of a request that is due. */
  public static final Duration REQUEST_TIME = Duration.ofSeconds(10);

  /**
   * How long a client may read nothing of a response. It is long because the node sees a slow
   * reader's progress only in steps, such as half of its flow-control window.
   */
  public static final Duration REPLY_TIME = Duration.ofSeconds(60);

  private CallLimits() {}
}
