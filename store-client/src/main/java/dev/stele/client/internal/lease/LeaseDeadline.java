// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseState;
import dev.stele.client.LeaseStatus;
import dev.stele.client.internal.concurrent.Scheduler;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tracks how long a lease is safely held, by this machine's monotonic clock. Thread-safe.
 *
 * <p><b>Why no other client holds the lease while the state is HELD or IN_DOUBT.</b> The leader
 * expires a lease no earlier than one TTL after it was acquired, or after the last acknowledged
 * renewal arrived. (A new leader waits one TTL after taking over, which is later.) Both moments
 * come after this client sent the acknowledged request. This class counts the TTL from before that
 * send, minus a margin. So this deadline comes first, as long as the two clocks drift apart by less
 * than {@link #DRIFT_PPM}, and reading them takes less than {@link #SLACK_NANOS}.
 *
 * <p><b>Why LOST is final.</b> Every method reads the clock under the same lock. So once any caller
 * has seen LOST, no acknowledgement changes that, and an acknowledgement after the deadline is
 * ignored even if no timer has fired yet. Responses may arrive in any order: the deadline never
 * moves back.
 */
final class LeaseDeadline {
  /** How far the clocks of holder and leader may drift apart, in parts per million. */
  static final long DRIFT_PPM = 1_000;

  /** A margin for the time that it takes to read clocks, during which a thread may be paused. */
  static final long SLACK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final long MILLION = 1_000_000;
  private static final LeaseStatus HELD = new LeaseStatus(LeaseState.HELD, Optional.empty(), "");

  private final Scheduler scheduler;
  private long ttlNanos;
  private long deadlineNanos;
  private long doubtNanos;
  private String trouble = "";
  private @Nullable LeaseStatus lost;

  /**
   * A lease that the store has acknowledged.
   *
   * @param sentNanos a moment before the acknowledged request was sent
   */
  LeaseDeadline(Scheduler scheduler, long ttlMillis, long sentNanos) {
    this.scheduler = scheduler;
    this.ttlNanos = TimeUnit.MILLISECONDS.toNanos(ttlMillis);
    this.deadlineNanos = sentNanos + safeNanos(ttlMillis);
    this.doubtNanos = doubtNanos(sentNanos);
  }

  /** How long a lease is safe, counted from the sending of an acknowledged request. */
  static long safeNanos(long ttlMillis) {
    long ttlNanos = TimeUnit.MILLISECONDS.toNanos(ttlMillis);
    return ttlNanos - ttlNanos / MILLION * DRIFT_PPM - SLACK_NANOS;
  }

  private long doubtNanos(long sentNanos) {
    long nanos = sentNanos + ttlNanos / 3 * 2;
    return nanos - deadlineNanos < 0 ? nanos : deadlineNanos;
  }

  /**
   * A renewal was acknowledged.
   *
   * @param sentNanos a moment before it was sent
   * @return false if the acknowledgement came too late
   */
  synchronized boolean renewed(long sentNanos, long ttlMillis) {
    if (status().state() == LeaseState.LOST) {
      return false;
    }
    long deadline = sentNanos + safeNanos(ttlMillis);
    if (deadline - deadlineNanos > 0) {
      ttlNanos = TimeUnit.MILLISECONDS.toNanos(ttlMillis);
      deadlineNanos = deadline;
      doubtNanos = doubtNanos(sentNanos);
      trouble = "";
    }
    return true;
  }

  /** Records why renewals fail, to be reported when the lease is in doubt or lost. */
  synchronized void troubled(String why) {
    trouble = why;
  }

  /** Ends the lease locally. The first reason wins. Returns whether this call was the first. */
  synchronized boolean lose(LeaseLoss reason, String why) {
    if (status().state() == LeaseState.LOST) {
      return false;
    }
    lost = new LeaseStatus(LeaseState.LOST, Optional.of(reason), why);
    return true;
  }

  synchronized LeaseStatus status() {
    LeaseStatus known = lost;
    if (known != null) {
      return known;
    }
    long now = scheduler.nanoTime();
    if (now - deadlineNanos >= 0) {
      String why =
          "no renewal was acknowledged in time" + (trouble.isEmpty() ? "" : ": " + trouble);
      known = new LeaseStatus(LeaseState.LOST, Optional.of(LeaseLoss.EXPIRED), why);
      lost = known;
      return known;
    }
    return now - doubtNanos >= 0
        ? new LeaseStatus(LeaseState.IN_DOUBT, Optional.empty(), trouble)
        : HELD;
  }

  synchronized Duration ttl() {
    return Duration.ofNanos(ttlNanos);
  }

  synchronized long ttlNanos() {
    return ttlNanos;
  }

  synchronized Duration remaining() {
    return status().state() == LeaseState.LOST
        ? Duration.ZERO
        : Duration.ofNanos(Math.max(0, deadlineNanos - scheduler.nanoTime()));
  }

  /** When the state changes if no renewal succeeds: to IN_DOUBT, and then to LOST. */
  synchronized long nextChangeNanos() {
    return scheduler.nanoTime() - doubtNanos < 0 ? doubtNanos : deadlineNanos;
  }
}
