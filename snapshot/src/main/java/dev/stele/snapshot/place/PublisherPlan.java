// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.time.Duration;

/**
 * When a publisher publishes, and which snapshots it keeps.
 *
 * @param every the longest time between two snapshots, {@link #MIN_EVERY} to {@link #MAX_EVERY}
 * @param afterRevisions publishes earlier if the store has had this many new revisions; 0: never
 * @param retention which snapshots are kept
 */
public record PublisherPlan(Duration every, long afterRevisions, Retention retention) {
  /** The minimum interval, which limits the load on the store. */
  public static final Duration MIN_EVERY = Duration.ofSeconds(1);

  /** The maximum interval. For less frequent snapshots, schedule {@code stele snapshot save}. */
  public static final Duration MAX_EVERY = Duration.ofDays(31);

  /**
   * Checks the values.
   *
   * @throws IllegalArgumentException if one is out of range; the message names it
   */
  public PublisherPlan {
    if (every.compareTo(MIN_EVERY) < 0 || every.compareTo(MAX_EVERY) > 0) {
      throw new IllegalArgumentException(
          "the interval between snapshots must be between 1 second and 31 days, but is " + every);
    }
    if (afterRevisions < 0) {
      throw new IllegalArgumentException("the number of revisions must not be negative");
    }
  }
}
