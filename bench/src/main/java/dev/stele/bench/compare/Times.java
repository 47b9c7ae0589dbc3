// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.time.Duration;

/**
 * The durations of a comparison.
 *
 * @param warmup load of all rows before the first one; the same for every cluster
 * @param row measured time of a row
 * @param settle unmeasured load before the measured time of a row
 * @param first how long a new cluster is measured, before the warm-up
 * @param kills leader kills in the failover row
 * @param restartKeys number of keys when a node is restarted
 */
public record Times(
    Duration warmup, Duration row, Duration settle, Duration first, int kills, int restartKeys) {
  /** For results to publish. */
  public static final Times FULL =
      new Times(seconds(12), seconds(3), millis(300), seconds(30), 1, 200_000);

  /** For a quick look. */
  public static final Times QUICK =
      new Times(seconds(8), seconds(2), millis(300), seconds(8), 1, 20_000);

  private static final int WARMUP_MAX_SECONDS = 3_600;

  /** The maximum number of keys in the restart row: keys have six digits. */
  public static final int RESTART_KEYS_MAX = 1_000_000;

  // Rough times of a cluster of three on two cores, for estimates.
  private static final Duration START = seconds(8);
  private static final Duration STOP = seconds(2);
  private static final Duration KILL = seconds(6);
  private static final int KEYS_PER_SECOND = 10_000;

  /**
   * The same with another number of keys in the restart row.
   *
   * @throws IllegalArgumentException when it is not between 1 and {@link #RESTART_KEYS_MAX}
   */
  public Times withRestartKeys(int keys) {
    if (keys < 1 || keys > RESTART_KEYS_MAX) {
      throw new IllegalArgumentException(
          "restart-keys must be between 1 and " + RESTART_KEYS_MAX + ", but is " + keys);
    }
    return new Times(warmup, row, settle, first, kills, keys);
  }

  /**
   * The same with another warm-up.
   *
   * @throws IllegalArgumentException when it is not between a second and an hour
   */
  Times withWarmupSeconds(int count) {
    if (count < 1 || count > WARMUP_MAX_SECONDS) {
      throw new IllegalArgumentException(
          "warmup-seconds must be between 1 and " + WARMUP_MAX_SECONDS + ", but is " + count);
    }
    return new Times(seconds(count), row, settle, first, kills, restartKeys);
  }

  /** The measured time of {@code row}. */
  Duration measured(Row row) {
    return row == Row.FIRST_TERM ? first.dividedBy(3) : this.row;
  }

  /** How long a row takes, roughly. */
  Duration estimate(Row row) {
    return switch (row.kind()) {
      // One run gives the results for all these rows.
      case FIRST_SECONDS -> row == Row.FIRST_CALL ? first : Duration.ZERO;
      case FIRST_RENEWALS, LIGHT_MEMORY, MEMORY, GC_PAUSE -> Duration.ZERO;
      case FIRST_TERM -> KILL.plus(measured(row));
      case FAILOVER -> KILL.multipliedBy(kills);
      case RESTART -> START.plus(seconds(restartKeys / KEYS_PER_SECOND));
      default -> measured(row).plus(settle);
    };
  }

  /** How long a turn takes without its rows, roughly. */
  Duration estimateAround() {
    return START.plus(STOP).plus(warmup);
  }

  private static Duration seconds(long count) {
    return Duration.ofSeconds(count);
  }

  private static Duration millis(long count) {
    return Duration.ofMillis(count);
  }
}
