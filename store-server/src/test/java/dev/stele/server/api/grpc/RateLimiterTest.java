// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.peer.CheckpointSender.RateLimiter;
import org.junit.jupiter.api.Test;

final class RateLimiterTest {
  private static final long SECOND = 1_000_000_000;

  @Test
  void noMoreIsSentThanTheRateAllows() {
    RateLimiter pace = new RateLimiter(1_000, 0);
    long now = 0;
    long sent = 0;
    while (now < 10 * SECOND) {
      now += pace.waitNanos(now);
      pace.sent(100, now);
      sent += 100;
    }
    assertThat(sent).isBetween(9_900L, 10_200L);
  }

  @Test
  void idleTimeEarnsNoCredit() {
    RateLimiter pace = new RateLimiter(1_000, 0);
    pace.sent(100, 60 * SECOND);
    assertThat(pace.waitNanos(60 * SECOND)).isEqualTo(90_000_000);
  }
}
