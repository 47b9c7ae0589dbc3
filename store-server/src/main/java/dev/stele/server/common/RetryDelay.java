// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/**
 * Calculates the backoff for callers that a full queue refused. All queues use the same rule, and
 * each has its own instance.
 *
 * <p>Refused callers retry after the delay. If more callers were refused than served during the
 * last interval, too many are retrying, so the delay doubles. Otherwise it halves, once for each
 * elapsed interval. The delay is scaled by how full the queue is, and is never below {@link #EDGE}.
 * Callers add jitter, so that they don't all retry at once.
 *
 * <p>Thread-safe.
 */
public final class RetryDelay {
  /** The shortest delay, when a queue has just become full. */
  public static final Duration EDGE = Duration.ofMillis(50);

  /** The longest delay. A longer one would keep callers away after the store has recovered. */
  public static final Duration MAX = Duration.ofSeconds(5);

  /** The interval after which the delay is adjusted. */
  public static final Duration WHILE = Duration.ofMillis(100);

  private static final long WHILE_NANOS = WHILE.toNanos();
  private static final int MAX_HALVINGS = 16;

  private final LongAdder served;
  private long levelNanos = EDGE.toNanos();
  private long beganNanos;
  private long servedBefore;
  private long refused;
  private boolean began;

  /**
   * @param served the number of callers that were served so far
   */
  public RetryDelay(LongAdder served) {
    this.served = served;
  }

  /**
   * Counts a caller that is refused, and returns how long it should wait.
   *
   * @param nowNanos on the node's ticker
   * @param fill how full the queue is, 0 to 1
   */
  public synchronized Duration refuse(long nowNanos, double fill) {
    if (!began) {
      began = true;
      begin(nowNanos);
    } else if (nowNanos - beganNanos >= WHILE_NANOS) {
      adjust((nowNanos - beganNanos) / WHILE_NANOS);
      begin(nowNanos);
    }
    refused++;
    long nanos = (long) (levelNanos * Math.min(1, Math.max(0, fill)));
    long millis = TimeUnit.NANOSECONDS.toMillis(Math.max(EDGE.toNanos(), nanos));
    return Duration.ofMillis(millis);
  }

  private void adjust(long whiles) {
    boolean tooMany = refused > served.sum() - servedBefore;
    // An interval starts with a refusal. All intervals after it, up to now, had none.
    long quiet = Math.min(MAX_HALVINGS, tooMany ? whiles - 1 : whiles);
    long next = (tooMany ? 2 * levelNanos : levelNanos) >> quiet;
    levelNanos = Math.max(EDGE.toNanos(), Math.min(MAX.toNanos(), next));
  }

  private void begin(long nowNanos) {
    beganNanos = nowNanos;
    servedBefore = served.sum();
    refused = 0;
  }
}
