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

  @Test
  void eachFailedRoundDoublesTheTimeoutsUntilThereIsALeader() {
    ElectionTimeouts timeouts = timeouts(300, 600);
    timeouts.round(5);
    timeouts.round(5);
    assertThat(timeouts.maxRpcTimeoutMs()).as("the first round").isEqualTo(600);
    timeouts.round(6);
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(1_200);
    for (long term = 7; term < 100; term++) {
      timeouts.round(term);
    }
    assertThat(timeouts.minRpcTimeoutMs()).isEqualTo(300 * ElectionTimeouts.MAX_FACTOR);

    timeouts.elected();
    assertThat(timeouts.maxRpcTimeoutMs()).as("not below the minimum just read").isEqualTo(9_600);
    timeouts.round(100);
    assertThat(timeouts.minRpcTimeoutMs()).isEqualTo(300);
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(600);
  }

  @Test
  void unansweredPreVotesBackOffALittleAndNotForever() {
    ElectionTimeouts timeouts = timeouts(300, 600);
    timeouts.preVoteUnanswered(5_000_000);
    assertThat(timeouts.maxRpcTimeoutMs()).as("the other peer decided").isEqualTo(600);
    for (int round = 0; round < 10; round++) {
      timeouts.preVoteUnanswered(60_000_000_000L);
    }
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(600 * ElectionTimeouts.MAX_PRE_VOTE_FACTOR);
    ticker.advanceMillis(ElectionTimeouts.BACKOFF_HOLD.toMillis());
    assertThat(timeouts.maxRpcTimeoutMs()).isEqualTo(600);
  }
}
