// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class PacerTest {
  private final Pacer pacer = new Pacer();

  @Test
  void limitsTheRateOnlyWhileOn() {
    assertThat(begun(0, 10)).hasSize(10);

    pacer.set(true);
    assertThat(begun(10, 3_500)).containsExactly(1_009, 2_009, 3_009);

    pacer.set(false);
    assertThat(begun(3_500, 3_510)).hasSize(10);
  }

  private long[] begun(long fromMillis, long toMillis) {
    return LongStream.range(fromMillis, toMillis)
        .filter(millis -> pacer.tryBegin(TimeUnit.MILLISECONDS.toNanos(millis)))
        .toArray();
  }
}
