// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Ranges;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The durations of a comparison.
 *
 * @param warmup load of all rows before the first one; the same for every cluster
 * @param row measured time of a row
 * @param settle unmeasured load before the measured time of a row
 * @param paced measured time of the loads at a low, fixed rate, which need it for a stable p99
 * @param restartKeys number of keys when a node is restarted
 * @param largeMegabytes size of the values that make a store large
 */
record Times(
    Duration warmup,
    Duration row,
    Duration settle,
    Duration paced,
    int restartKeys,
    int largeMegabytes) {
  /** For all rows. */
  static final Times FULL =
      new Times(
          Duration.ofSeconds(12),
          Duration.ofSeconds(3),
          Duration.ofMillis(300),
          Duration.ofSeconds(30),
          200_000,
          1_000);

  /** For the manual's performance page. */
  static final Times HEADLINE =
      new Times(
          FULL.warmup,
          Duration.ofSeconds(8),
          FULL.settle,
          FULL.paced,
          FULL.restartKeys,
          FULL.largeMegabytes);

  /** For a quick look. */
  static final Times QUICK =
      new Times(
          Duration.ofSeconds(8),
          Duration.ofSeconds(2),
          Duration.ofMillis(300),
          Duration.ofSeconds(8),
          20_000,
          100);

  /** The same with the options that are not null. */
  Times with(@Nullable Integer warmupSeconds, @Nullable Integer keys) {
    return new Times(
        warmupSeconds == null
            ? warmup
            : Duration.ofSeconds(Ranges.within("warmup-seconds", warmupSeconds, 1, 3_600)),
        row,
        settle,
        paced,
        keys == null ? restartKeys : Ranges.within("restart-keys", keys, 1, 1_000_000),
        largeMegabytes);
  }

  /** The load generator compiles its watch code only slowly at a low rate. */
  Duration settle(Row of) {
    return of == Row.WATCH_DELAY ? paced.dividedBy(10) : settle;
  }

  Duration measured(Row of) {
    return switch (of) {
      case WATCH_DELAY -> paced;
      case FIRST_TERM -> paced.dividedBy(3);
      default -> row;
    };
  }
}
