// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

/**
 * Limits the bytes in flight to one follower to what its link carries in one round trip plus {@link
 * #QUEUE_NANOS}. More would only fill the link's queues, where heartbeats, votes and quorum checks
 * wait behind it. For one thread.
 */
final class SendWindow {
  static final long MIN_BYTES = 64 << 10;
  static final long MAX_BYTES = 16 << 20;

  /** The queueing delay that appends may cause. */
  static final long QUEUE_NANOS = 100_000_000;

  private long bytes = MIN_BYTES;
  private long roundTripNanos;

  long bytes() {
    return bytes;
  }

  /**
   * Adapts to a response.
   *
   * @param bytesInFlight when the request was sent, including its own
   */
  void responded(long bytesInFlight, long latencyNanos) {
    if (bytesInFlight <= MIN_BYTES) {
      // The latest sample and not a minimum, which would outlive a change of route.
      roundTripNanos = latencyNanos;
    }
    double target = (double) roundTripNanos + QUEUE_NANOS;
    long fitting = (long) (bytesInFlight * target / Math.max(1, latencyNanos));
    // Growth is gradual, because a link may let a short burst through at full speed.
    long next =
        latencyNanos > target ? fitting : Math.max(bytes, Math.min(fitting, 2 * bytesInFlight));
    bytes = Math.max(MIN_BYTES, Math.min(MAX_BYTES, next));
  }
}
