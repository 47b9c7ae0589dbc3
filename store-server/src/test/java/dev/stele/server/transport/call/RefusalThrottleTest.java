// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.transport.ConnectionLimiter.RefusalThrottle;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class RefusalThrottleTest {
  private final RefusalThrottle refusals = new RefusalThrottle();

  private Duration last(int count, long nowNanos) {
    Duration last = Duration.ZERO;
    for (int i = 0; i < count; i++) {
      last = refusals.one(nowNanos);
    }
    return last;
  }

  @Test
  void throttlesOnlyBeyondBurst() {
    assertThat(last(RefusalThrottle.BURST, 0)).isZero();
    assertThat(last(1, 0)).isEqualTo(Duration.ofMillis(10));
    assertThat(last(1, 0)).isEqualTo(Duration.ofMillis(20));
  }

  @Test
  void modestRateIsNeverThrottled() {
    last(RefusalThrottle.BURST, 0);
    for (int second = 1; second < 100; second++) {
      assertThat(last(RefusalThrottle.PER_SECOND, TimeUnit.SECONDS.toNanos(second))).isZero();
    }
  }

  @Test
  void pauseAndDebtAreCappedAtOneSecond() {
    assertThat(last(100_000, 0)).isEqualTo(RefusalThrottle.LONGEST_PAUSE);
    long later = TimeUnit.SECONDS.toNanos(2);
    assertThat(last(RefusalThrottle.PER_SECOND, later)).isZero();
  }

  @Test
  void theTickersOriginDoesNotMatter() {
    assertThat(last(RefusalThrottle.BURST, Long.MAX_VALUE)).isZero();
    assertThat(last(RefusalThrottle.BURST, Long.MAX_VALUE + TimeUnit.HOURS.toNanos(1))).isZero();
  }
}
