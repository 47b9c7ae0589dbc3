// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import java.time.Duration;

/**
 * Intervals and timeouts of a Lessor, in nanoseconds. Tests use shorter ones.
 *
 * @param scanNanos the interval at which deadlines are checked
 * @param stallNanos the minimum gap between two clock readings that counts as a pause; greater than
 *     {@code scanNanos}
 * @param longTtlNanos leases with a longer TTL get checkpoints of their remaining time
 * @param checkpointNanos the time without a renewal after which such a lease gets a checkpoint
 * @param confirmNanos the timeout for a quorum check of the leadership
 * @param proposeNanos the timeout for a command
 * @param retryNanos the delay before a command with an unknown outcome is retried
 */
record LeaseTimings(
    long scanNanos,
    long stallNanos,
    long longTtlNanos,
    long checkpointNanos,
    long confirmNanos,
    long proposeNanos,
    long retryNanos) {
  static final LeaseTimings STANDARD =
      new LeaseTimings(
          Duration.ofMillis(50).toNanos(),
          Duration.ofMillis(100).toNanos(),
          Duration.ofSeconds(60).toNanos(),
          Duration.ofSeconds(60).toNanos(),
          Duration.ofSeconds(1).toNanos(),
          Duration.ofSeconds(2).toNanos(),
          Duration.ofSeconds(1).toNanos());
}
