// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.JoinMonitor.Cause;
import dev.stele.server.consensus.JoinMonitor.Sample;
import java.time.Duration;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;

final class JoinMonitorTest {
  private static final long SECOND = 1_000_000_000;

  private final JoinMonitor monitor = new JoinMonitor(false, Duration.ofSeconds(1), 0);
  private long seconds;

  /** Takes one sample a second, until the monitor gives up. */
  private void run(long duration, LongFunction<Sample> sampleAt) {
    for (long end = seconds + duration; seconds < end && monitor.failure(now()).isEmpty(); ) {
      seconds++;
      monitor.observe(sampleAt.apply(seconds), now());
    }
  }

  private long now() {
    return seconds * SECOND;
  }

  @Test
  void aNodeThatNeverRespondsFailsSoon() {
    run(3_600, at -> new Sample(false, -1, at, 0));

    assertThat(monitor.failure(now())).contains(Cause.NEVER_RESPONDED);
    assertThat(seconds).isEqualTo(JoinMonitor.FIRST_RESPONSE.toSeconds());
  }

  @Test
  void aNodeThatDiesIsReportedBeforeTheChangeFails() {
    run(1, at -> new Sample(true, 5, 100, 0));
    run(20, at -> new Sample(false, 5, 100, 0));
    assertThat(monitor.warning(now())).contains(Cause.SILENT);
    assertThat(monitor.failure(now())).isEmpty();

    run(10, at -> new Sample(false, 5, 100, 0));

    assertThat(monitor.failure(now())).contains(Cause.SILENT);
  }

  @Test
  void aSnapshotAndItsBacklogMayTakeHours() {
    run(7_200, at -> new Sample(true, -1, 10 * at, at));
    run(7_200, at -> new Sample(true, 15 * (at - 7_200), 10 * at, 7_200));

    assertThat(seconds).isEqualTo(14_400);
    assertThat(monitor.warning(now())).isEmpty();
    assertThat(monitor.isCaughtUp()).isFalse();
  }

  @Test
  void aNodeThatIsSlowerThanTheWritesFails() {
    run(3_600, at -> new Sample(true, at, 100 + 2 * at, 0));

    assertThat(monitor.failure(now())).contains(Cause.STALLED);
  }

  @Test
  void aFewEntriesThatTakeLongDelayThePromotion() {
    run(20, at -> new Sample(true, at / 2, 11, 0));
    assertThat(monitor.isCaughtUp()).isFalse();

    run(2, at -> new Sample(true, at / 2, 11, 0));
    assertThat(monitor.isCaughtUp()).isTrue();
  }

  @Test
  void aNodeThatFollowsSteadyWritesIsCaughtUp() {
    run(3, at -> new Sample(true, 500 * at - 100, 500 * at, 0));

    assertThat(monitor.isCaughtUp()).isTrue();
  }
}
