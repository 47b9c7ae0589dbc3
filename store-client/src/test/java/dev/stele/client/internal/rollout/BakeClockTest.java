// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.internal.rollout.BakeClock.WatcherHealth;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Silence neither bakes nor is late. */
final class BakeClockTest {
  private static final long SECOND = 1_000_000_000L;

  private final BakeClock clock = new BakeClock(1, 7, 20);

  private void hear(WatcherHealth heard, int second) {
    clock.hear(heard, second * SECOND, second * SECOND);
  }

  private Optional<String> see(int second, int needed, Map<String, Long> applied) {
    Optional<String> gone = clock.see(applied, needed, second * SECOND, 4 * SECOND);
    hear(applied.size() >= needed ? WatcherHealth.YES : WatcherHealth.NOT_YET, second);
    return gone;
  }

  @Test
  void aRestartBetweenTwoQueriesRestartsTheBakeAndCountsAsLate() {
    see(100, 1, Map.of("a", 1L));
    assertThat(see(103, 1, Map.of("a", 2L))).contains("a");
    assertThat(clock.bakedNanos()).isZero();
    assertThat(clock.lateNanos()).isEqualTo(3 * SECOND);
    assertThat(see(110, 1, Map.of("a", 2L))).isEmpty();
    assertThat(clock.bakedNanos()).isEqualTo(7 * SECOND);
    hear(WatcherHealth.NOTHING, 111);
    assertThat(see(112, 1, Map.of("a", 3L))).contains("a");
    assertThat(clock.bakedNanos()).isZero();
    assertThat(clock.lateNanos()).as("the penalty is limited").isEqualTo(7 * SECOND);
  }

  @Test
  void watchersCannotAddUpTheirBakeTimes() {
    see(100, 1, Map.of("a", 1L));
    see(105, 1, Map.of("a", 1L, "b", 1L));
    assertThat(see(107, 1, Map.of("b", 1L))).contains("a");
    assertThat(clock.bakedNanos()).isEqualTo(2 * SECOND);
  }

  @Test
  void aWatcherThatIsNotNeededMayRestart() {
    see(100, 2, Map.of("a", 1L, "b", 1L, "c", 1L));
    assertThat(see(105, 2, Map.of("a", 1L, "b", 1L, "c", 2L))).isEmpty();
    assertThat(clock.bakedNanos()).isEqualTo(5 * SECOND);
    assertThat(clock.lateNanos()).isZero();
  }

  @Test
  void processPauseAfterACheckDoesNotCount() {
    hear(WatcherHealth.YES, 100);
    clock.hear(WatcherHealth.YES, 101 * SECOND, 106 * SECOND);
    assertThat(clock.bakedNanos()).isEqualTo(SECOND);
  }

  @Test
  void onlyTimeBetweenTwoPassingChecksCountsAsBakeTime() {
    hear(WatcherHealth.YES, 100);
    hear(WatcherHealth.YES, 102);
    hear(WatcherHealth.NOTHING, 104);
    hear(WatcherHealth.YES, 106);
    hear(WatcherHealth.YES, 107);
    assertThat(clock.bakedNanos()).isEqualTo(3 * SECOND);
    hear(WatcherHealth.YES, 1_000);
    assertThat(clock.bakedNanos()).as("nobody looked for so long").isEqualTo(13 * SECOND);
    hear(WatcherHealth.NOT_YET, 1_001);
    assertThat(clock.bakedNanos()).isZero();
  }

  @Test
  void flappingCheckAccumulatesLateTime() {
    hear(WatcherHealth.NOT_YET, 100);
    assertThat(clock.lateNanos()).isZero();
    hear(WatcherHealth.NOT_YET, 103);
    hear(WatcherHealth.YES, 104);
    hear(WatcherHealth.NOT_YET, 105);
    hear(WatcherHealth.NOTHING, 106);
    hear(WatcherHealth.NOT_YET, 109);
    assertThat(clock.lateNanos()).isEqualTo(4 * SECOND);
  }

  @Test
  void slowPassingCheckCountsAsBakeTime() {
    hear(WatcherHealth.CHECKING, 100);
    hear(WatcherHealth.CHECKING, 104);
    assertThat(clock.lateNanos()).isEqualTo(4 * SECOND);
    hear(WatcherHealth.YES, 105);
    assertThat(clock.bakedNanos()).isEqualTo(5 * SECOND);
    assertThat(clock.lateNanos()).isZero();
  }

  @Test
  void slowFailingCheckCountsTowardTheDeadline() {
    hear(WatcherHealth.CHECKING, 100);
    hear(WatcherHealth.CHECKING, 104);
    hear(WatcherHealth.NOT_YET, 105);
    assertThat(clock.bakedNanos()).isZero();
    assertThat(clock.lateNanos()).isEqualTo(5 * SECOND);
  }

  @Test
  void newLeaderOrRevisionResetsTheClock() {
    assertThat(clock.isOf(1, 7, 20)).isTrue();
    assertThat(clock.isOf(1, 8, 20)).isFalse();
    assertThat(clock.isOf(1, 7, 21)).isFalse();
    assertThat(clock.isOf(2, 7, 20)).isFalse();
  }
}
