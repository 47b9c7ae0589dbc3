// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import java.util.concurrent.TimeUnit;

/**
 * Measures how long the watchers of a ring have had the new body, and how long they have not, as
 * observed by one leader. Only time between two responses counts; time without responses counts as
 * neither.
 */
final class BakeClock {
  /** A longer gap between two responses means that the ring was not being observed. */
  private static final long LONGEST_GAP_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final long epoch;
  private final long token;
  private final long revision;
  private WatcherHealth last = WatcherHealth.NOTHING;
  private long lastNanos;
  private long bakedNanos;
  private long lateNanos;
  private long checkingNanos;

  /** What is known of the watchers and their health. */
  enum WatcherHealth {
    /** Enough watchers have applied the body and are healthy. */
    YES,
    /**
     * Enough watchers have applied the body, and the health check is still running. The time counts
     * as both baked and late until the check returns.
     */
    CHECKING,
    /** Too few watchers have applied the body, or the health check failed. */
    NOT_YET,
    /** The state is unknown. */
    NOTHING
  }

  /**
   * Starts without observations.
   *
   * @param epoch the cluster epoch: after a restore, the same revision means a different ring
   * @param token the fencing token of the observing term
   * @param revision the ring's revision
   */
  BakeClock(long epoch, long token, long revision) {
    this.epoch = epoch;
    this.token = token;
    this.revision = revision;
  }

  boolean isOf(long storeEpoch, long term, long ringRevision) {
    return epoch == storeEpoch && token == term && revision == ringRevision;
  }

  /**
   * Records a response.
   *
   * @param askedNanos when the query was sent. The response says nothing about the time since,
   *     during which this process may have been paused
   */
  void hear(WatcherHealth now, long askedNanos, long nowNanos) {
    long since =
        last == WatcherHealth.NOTHING ? 0 : Math.min(nowNanos - lastNanos, LONGEST_GAP_NANOS);
    switch (now) {
      case YES, CHECKING -> {
        bakedNanos = bakedAt(askedNanos);
        checkingNanos = now == WatcherHealth.YES ? 0 : checkingNanos + since;
      }
      case NOT_YET -> {
        // The bake time must be continuous. A flapping ring eventually counts as late.
        bakedNanos = 0;
        lateNanos += checkingNanos + since;
        checkingNanos = 0;
      }
      case NOTHING -> {
        // Neither timer advances.
      }
    }
    last = now;
    lastNanos = nowNanos;
  }

  /** The ring's bake time if a query sent at this time returns YES. */
  long bakedAt(long askedNanos) {
    boolean baking = last == WatcherHealth.YES || last == WatcherHealth.CHECKING;
    return bakedNanos + (baking ? Math.min(askedNanos - lastNanos, LONGEST_GAP_NANOS) : 0);
  }

  long bakedNanos() {
    return bakedNanos;
  }

  long lateNanos() {
    return lateNanos + checkingNanos;
  }
}
