// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The result of a watch run.
 *
 * @param seconds measured time
 * @param events in the measured time
 * @param delay from when a write was due until its event arrived
 * @param writes all acknowledged writes
 * @param failedWrites writes of the measured time that failed
 * @param errors their reasons, with the number of each
 * @param write from when a write was due to its acknowledgement
 * @param incomplete watches that at the end had fewer events than writes were acknowledged
 * @param outOfOrder watches with a revision that was not higher than the one before
 * @param endings why watches ended
 * @param catchUpMillis how long the stalled watches took to catch up; empty without any
 * @param past the watch that began in the past
 */
public record WatchReport(
    WatchOptions options,
    double seconds,
    long events,
    Spread delay,
    long writes,
    long failedWrites,
    Map<String, Long> errors,
    Spread write,
    int incomplete,
    int outOfOrder,
    List<String> endings,
    Optional<Long> catchUpMillis,
    Optional<Past> past) {

  /** Whether every watch delivered each acknowledged write once, in order. */
  public boolean holds() {
    return incomplete == 0 && outOfOrder == 0 && endings.isEmpty();
  }

  public double eventsPerSecond() {
    return events / seconds;
  }

  /**
   * A watch that began in the past.
   *
   * @param events until it had caught up
   * @param seconds until then
   */
  public record Past(long events, double seconds) {}
}
