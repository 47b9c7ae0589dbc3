// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import java.time.Duration;

/** Computes the deadlines of calls. */
public final class Deadlines {
  /** The timeout if the caller sets none. */
  public static final Duration DEFAULT = Duration.ofSeconds(5);

  /** The maximum timeout of a call. */
  public static final Duration MAX = Duration.ofSeconds(60);

  /**
   * Time reserved for the response to reach the caller, capped at a tenth of the call's timeout. If
   * the response came too late, the caller would not know the outcome.
   */
  public static final Duration RETURN_TRIP_MAX = Duration.ofMillis(100);

  private static final int RETURN_TRIP_DIVISOR = 10;

  /** A write with a shorter timeout is forwarded alone: the leader reserves less time for it. */
  public static final Duration BATCH_MIN = RETURN_TRIP_MAX.multipliedBy(RETURN_TRIP_DIVISOR);

  /** Ends a call whose caller has stopped waiting. */
  public static final Failure PASSED =
      Failure.of(Reason.OUTCOME_UNKNOWN, "the call's deadline has passed").afterDeadline();

  private Deadlines() {}

  /**
   * The time by which a call must be answered, on the same ticker as {@code nowNanos}.
   *
   * @param callerNanos time until the caller's deadline
   */
  public static long endNanos(long nowNanos, long callerNanos) {
    long returnNanos = Math.min(callerNanos / RETURN_TRIP_DIVISOR, RETURN_TRIP_MAX.toNanos());
    return nowNanos + Math.min(callerNanos - returnNanos, MAX.toNanos());
  }
}
