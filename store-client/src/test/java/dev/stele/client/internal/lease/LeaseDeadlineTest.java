// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseState;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** How long a lease is safely held, moment by moment. */
final class LeaseDeadlineTest {
  /** A clock that runs over within the TTL. */
  private static final long START = Long.MAX_VALUE - TimeUnit.SECONDS.toNanos(3);

  private static final long TTL_MILLIS = 10_000;

  private final ManualTime time = new ManualTime(START);
  private final LeaseDeadline deadline = new LeaseDeadline(time, TTL_MILLIS, START);

  @Test
  void theMarginIsAThousandthOfTheTtlAndATenthOfASecond() {
    assertThat(LeaseDeadline.safeNanos(500)).isEqualTo(TimeUnit.MICROSECONDS.toNanos(399_500));
    assertThat(LeaseDeadline.safeNanos(86_400_000))
        .isEqualTo(TimeUnit.MILLISECONDS.toNanos(86_313_500));
  }

  @Test
  void changesFromHeldToInDoubtToLostAtExactTimes() {
    time.passMillis(6_666);
    assertThat(deadline.status().state()).isEqualTo(LeaseState.HELD);
    time.passMillis(1);
    assertThat(deadline.status().state()).isEqualTo(LeaseState.IN_DOUBT);
    time.passMillis(9_890 - 6_667);
    time.passNanos(-1);
    assertThat(deadline.status().state()).isEqualTo(LeaseState.IN_DOUBT);
    assertThat(deadline.remaining()).isEqualTo(Duration.ofNanos(1));
    time.passNanos(1);
    assertThat(deadline.status().loss()).contains(LeaseLoss.EXPIRED);
  }

  @Test
  void aRenewalCountsFromItsSending() {
    time.passMillis(4_000);
    long sent = time.nanoTime();
    time.passMillis(3_000);
    assertThat(deadline.renewed(sent, TTL_MILLIS)).isTrue();
    assertThat(deadline.remaining()).isEqualTo(Duration.ofMillis(6_890));
    assertThat(deadline.status().state()).isEqualTo(LeaseState.HELD);
  }

  @Test
  void ackAtTheDeadlineIsTooLateEvenIfExpiryWasNotObserved() {
    time.passMillis(9_000);
    long sent = time.nanoTime();
    time.passMillis(890);
    assertThat(deadline.renewed(sent, TTL_MILLIS)).isFalse();
    assertThat(deadline.status().loss()).contains(LeaseLoss.EXPIRED);
  }

  @Test
  void olderAckDoesNotShortenTheDeadline() {
    time.passMillis(4_000);
    assertThat(deadline.renewed(time.nanoTime(), TTL_MILLIS)).isTrue();
    assertThat(deadline.renewed(START + 1, TTL_MILLIS)).isTrue();
    assertThat(deadline.remaining()).isEqualTo(Duration.ofMillis(9_890));
  }

  @Test
  void staleClockReadingDoesNotReviveTheLease() {
    time.passMillis(20_000);
    assertThat(deadline.status().state()).isEqualTo(LeaseState.LOST);
    time.passMillis(-15_000);
    assertThat(deadline.status().state()).isEqualTo(LeaseState.LOST);
    assertThat(deadline.remaining()).isZero();
  }

  @Test
  void firstLossReasonIsKept() {
    assertThat(deadline.lose(LeaseLoss.FENCED, "another has it")).isTrue();
    assertThat(deadline.lose(LeaseLoss.RELEASED, "")).isFalse();
    assertThat(deadline.renewed(time.nanoTime(), TTL_MILLIS)).isFalse();
    assertThat(deadline.status().loss()).contains(LeaseLoss.FENCED);
    assertThat(deadline.status().detail()).isEqualTo("another has it");
  }

  @Test
  void lossReportsWhatBlockedRenewal() {
    deadline.troubled("no node answers");
    time.passMillis(7_000);
    assertThat(deadline.status().detail()).isEqualTo("no node answers");
    time.passMillis(7_000);
    assertThat(deadline.status().detail()).endsWith(": no node answers");
  }

  @Test
  void aLeaseWhoseMarginIsLongerThanItsTtlIsLostFromTheStart() {
    assertThat(new LeaseDeadline(time, 100, START).status().state()).isEqualTo(LeaseState.LOST);
  }
}
