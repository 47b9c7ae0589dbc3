// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.LeaseRef;
import dev.stele.client.internal.lease.LeaseRenewer.TimerQueue;
import dev.stele.client.internal.transport.EpochTracker;
import org.junit.jupiter.api.Test;

final class TimerQueueTest {
  /** A clock that runs over soon. */
  private final ManualTime time = new ManualTime(Long.MAX_VALUE - 50);

  private final long origin = time.nanoTime();
  private final TimerQueue timers = new TimerQueue(origin);

  private DefaultLeaseHandle lease(long number) {
    LeaseRenewer renewer = new LeaseRenewer(null, new EpochTracker(), time, 1);
    return new DefaultLeaseHandle(
        number,
        new LeaseRef("n" + number, 1),
        new LeaseDeadline(time, 10_000, origin),
        renewer,
        new LeaseRpc(null),
        new TaskThreads(Runnable::run, Runnable::run));
  }

  @Test
  void orderSurvivesClockOverflow() {
    DefaultLeaseHandle late = lease(1);
    DefaultLeaseHandle early = lease(2);
    timers.put(late, origin + 100);
    timers.put(early, origin + 10);
    assertThat(timers.firstNanos()).isEqualTo(origin + 10);
    assertThat(timers.upTo(origin + 99)).containsExactly(early);
    assertThat(timers.upTo(origin + 100)).containsExactly(early, late);
  }

  @Test
  void aLeaseHasOneEntry() {
    DefaultLeaseHandle lease = lease(1);
    timers.put(lease, origin + 10);
    timers.put(lease, origin + 20);
    assertThat(timers.upTo(origin + 10)).isEmpty();
    assertThat(timers.upTo(origin + 20)).containsExactly(lease);
    timers.remove(lease);
    assertThat(timers.isEmpty()).isTrue();
  }

  @Test
  void leasesDueAtTheSameTimeAreAllKept() {
    DefaultLeaseHandle one = lease(1);
    DefaultLeaseHandle two = lease(2);
    timers.put(two, origin + 10);
    timers.put(one, origin + 10);
    assertThat(timers.upTo(origin + 10)).containsExactly(one, two);
  }
}
