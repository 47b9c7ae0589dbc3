// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Limits;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class LingerTest {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

  private final Linger linger = new Linger();
  private long nanos = Long.MAX_VALUE - 5 * MILLI;

  /** Entries of {@code commands} that take a millisecond each. */
  private void entries(int times, int commands) {
    for (int i = 0; i < times; i++) {
      linger.sent(commands, nanos);
      nanos += MILLI;
      linger.decided(nanos, MILLI);
    }
  }

  @Test
  void aFewCallersNeverWait() {
    entries(50, Linger.MANY - 1);
    assertThat(linger.nanosLeft(1, nanos)).isZero();
  }

  @Test
  void manyCallersLingerForTwiceEntryLatency() {
    entries(50, 64);
    assertThat(linger.nanosLeft(64, nanos)).as("all are back").isZero();
    assertThat(linger.nanosLeft(63, nanos)).isBetween(2 * MILLI - MILLI / 50, 2 * MILLI);
    assertThat(linger.nanosLeft(63, nanos + 2 * MILLI)).isZero();
  }

  @Test
  void lingerIsCappedOnSlowDisk() {
    for (int i = 0; i < 50; i++) {
      linger.sent(64, nanos);
      linger.decided(nanos, 100 * MILLI);
    }
    assertThat(linger.nanosLeft(1, nanos)).isEqualTo(Linger.MAX_NANOS);
    assertThat(linger.nanosLeft(1, nanos + Linger.MAX_NANOS)).isZero();
  }

  @Test
  void callersThatHaveLeftAreForgotten() {
    entries(1, 500);
    entries(60, 1);
    assertThat(linger.nanosLeft(1, nanos)).isZero();
  }

  @Test
  void fullEntryDoesNotLinger() {
    entries(50, 5 * Limits.ENTRY_MAX_COMMANDS);
    assertThat(linger.nanosLeft(Limits.ENTRY_MAX_COMMANDS, nanos)).isZero();
  }
}
