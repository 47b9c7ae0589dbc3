// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import java.util.concurrent.TimeUnit;

/**
 * For how long the watchers of a ring have had the new body, and for how long they have not, as far
 * as one leader has seen it. Only time between two answers counts; silence is neither.
 */
final class BakeClock {
  /** Between two answers that are further apart, nobody has looked. */
  private static final long LONGEST_GAP_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final long epoch;
  private final long token;
  private final long revision;
  private Heard last = Heard.NOTHING;
  private long lastNanos;
  private long bakedNanos;
  private long lateNanos;
  private long checkingNanos;

  /** What is known of the watchers and their health. */
  enum Heard {
    /** Enough have applied it, and do well. */
    YES,
    /**
     * Enough have applied it, and the health check is still running. The time counts as baked and
     * as late until the check returns.
     */
    CHECKING,
    /** Too few have, or the health check failed. */
    NOT_YET,
    /** Nobody knows. */
    NOTHING
  }

  /**
   * Nothing was heard yet.
   *
   * @param epoch of the store: after a restore a revision means another ring
   * @param token of the term that looks
   * @param revision that the ring is at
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
   * An answer is here.
   *
   * @param askedNanos when the question was put: the answer tells nothing of the time after it, in
   *     which this process may have stood still
   */
  void hear(Heard now, long askedNanos, long nowNanos) {
    long since = last == Heard.NOTHING ? 0 : Math.min(nowNanos - lastNanos, LONGEST_GAP_NANOS);
    switch (now) {
      case YES, CHECKING -> {
        bakedNanos = bakedAt(askedNanos);
        checkingNanos = now == Heard.YES ? 0 : checkingNanos + since;
      }
      case NOT_YET -> {
        // It has to bake in one piece. What comes and goes is late in the end.
        bakedNanos = 0;
        lateNanos += checkingNanos + since;
        checkingNanos = 0;
      }
      case NOTHING -> {
        // Both times stand still.
      }
    }
    last = now;
    lastNanos = nowNanos;
  }

  /** For how long the ring has baked if the answer to a question at this time is yes. */
  long bakedAt(long askedNanos) {
    boolean baking = last == Heard.YES || last == Heard.CHECKING;
    return bakedNanos + (baking ? Math.min(askedNanos - lastNanos, LONGEST_GAP_NANOS) : 0);
  }

  long bakedNanos() {
    return bakedNanos;
  }

  long lateNanos() {
    return lateNanos + checkingNanos;
  }
}
