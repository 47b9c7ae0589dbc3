// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

final class RequestLimitsTest {
  private static final long MIB = 1L << 20;

  @Test
  void aHeapOf256MebibytesBearsFourThousandConnections() {
    assertThat(RequestLimits.forHeap(256 * MIB))
        .isEqualTo(new RequestLimits(4_096, 8_192, 16 * MIB, 16 * MIB));
  }

  @Test
  void aTinyHeapStillServes() {
    assertThat(RequestLimits.forHeap(1))
        .isEqualTo(new RequestLimits(1_024, 1_024, 8 * MIB, 8 * MIB));
  }

  @Test
  void aHugeHeapDoesNotTakeInWithoutBound() {
    assertThat(RequestLimits.forHeap(Long.MAX_VALUE))
        .isEqualTo(new RequestLimits(65_536, 131_072, 256 * MIB, 64 * MIB));
  }

  @Test
  void nothingIsNoLimit() {
    assertThatThrownBy(() -> new RequestLimits(0, 1, 1, 1)).hasMessageContaining("maxConnections");
    assertThatThrownBy(() -> new RequestLimits(1, 0, 1, 1)).hasMessageContaining("maxCalls");
    assertThatThrownBy(() -> new RequestLimits(1, 1, 0, 1)).hasMessageContaining("requestBytes");
    assertThatThrownBy(() -> new RequestLimits(1, 1, 1, 0)).hasMessageContaining("replyBytes");
  }
}
