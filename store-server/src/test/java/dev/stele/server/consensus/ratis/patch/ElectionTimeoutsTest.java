// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ManualTicker;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.util.TimeDuration;
import org.junit.jupiter.api.Test;

final class ElectionTimeoutsTest {
  private final ManualTicker ticker = new ManualTicker();

  private record Configured(
      TimeDuration minRpcTimeout,
      TimeDuration maxRpcTimeout,
      TimeDuration rpcSleepTime,
      TimeDuration rpcSlownessTimeout)
      implements DivisionProperties {}

  private ElectionTimeouts timeouts(long minMillis, long maxMillis) {
    return new ElectionTimeouts(
        new Configured(
            TimeDuration.valueOf(minMillis, TimeUnit.MILLISECONDS),
            TimeDuration.valueOf(maxMillis, TimeUnit.MILLISECONDS),
            TimeDuration.ZERO,
            TimeDuration.ZERO),
        ticker);
  }

  @Test
  void theConfiguredTimeoutsReturnAfterAnOverload() {
    ElectionTimeouts timeouts = timeouts(300, 600);
    assertThat(timeouts.minRpcTimeoutMs()).isEqualTo(300);
    timeouts.overloaded();
    assertThat(timeouts.minRpcTimeoutMs()).isEqualTo(1_000);
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(2_000);
    ticker.advanceMillis(ElectionTimeouts.HOLD.toMillis());
    assertThat(timeouts.minRpcTimeoutMs()).isEqualTo(300);
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(2_000);
    ticker.advanceMillis(ElectionTimeouts.HOLD.toMillis());
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(600);
  }

  @Test
  void anOverloadNeverShortensATimeout() {
    ElectionTimeouts timeouts = timeouts(3_000, 6_000);
    timeouts.overloaded();
    assertThat(timeouts.minRpcTimeoutMs()).isEqualTo(3_000);
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(6_000);
  }
}
