// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SendWindowTest {
  private static final long MILLI = 1_000_000;
  private static final long TEN_MBIT = 1_250_000;

  private final SendWindow window = new SendWindow();

  /** Keeps the window full, and returns the latency that this causes in the end. */
  private long saturate(long bytesPerSecond, long roundTripMillis) {
    long latency = 0;
    for (int round = 0; round < 20; round++) {
      latency = Math.max(roundTripMillis * MILLI, window.bytes() * 1_000 * MILLI / bytesPerSecond);
      window.responded(window.bytes(), latency);
    }
    return latency / MILLI;
  }

  @Test
  void aSlowLinkIsFilledButItsQueueStaysShort() {
    assertThat(saturate(TEN_MBIT, 250)).isBetween(251L, 350L);
  }

  @Test
  void windowFollowsChangesOfLinkSpeed() {
    saturate(1_000 * TEN_MBIT, 1);
    assertThat(window.bytes()).isEqualTo(SendWindow.MAX_BYTES);

    assertThat(saturate(TEN_MBIT, 1)).isLessThan(200);
    assertThat(saturate(TEN_MBIT, 400)).as("a longer route is filled too").isGreaterThan(400);
  }
}
