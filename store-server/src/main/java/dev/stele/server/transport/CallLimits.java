// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.time.Duration;

/** Limits of one call. */
public final class CallLimits {
  /**
   * gRPC ends calls with longer requests before this code sees them, and gives no reason. Requests
   * between this code's limit and gRPC's get a refusal with a reason.
   */
  public static final int TRANSPORT_MAX_BYTES = 2 * ApiSettings.REQUEST_MAX_BYTES;

  /** Time that a caller has to send its request, from the headers on. */
  public static final Duration REQUEST_TIME = Duration.ofSeconds(10);

  /** Time that a caller has to take the answer, after the call's deadline. */
  public static final Duration REPLY_TIME = Duration.ofSeconds(10);

  private CallLimits() {}
}
