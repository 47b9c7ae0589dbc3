// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ManualTicker;
import org.junit.jupiter.api.Test;

final class ApplyPacerTest {
  private final ManualTicker ticker = new ManualTicker();
  private final ApplyPacer pacer = new ApplyPacer(ticker);

  private boolean defersAfter(int bytes) {
    pacer.received(bytes, false);
    return pacer.defers();
  }

  @Test
  void smallAppendsAreDeferredUntilTheyFillABatch() {
    assertThat(defersAfter(ApplyPacer.BATCH_BYTES - 1)).isTrue();
    assertThat(defersAfter(1)).isFalse();
    assertThat(defersAfter(1)).isTrue();
  }

  @Test
  void appendAfterAPauseIsAppliedAtOnce() {
    ticker.advanceMillis(ApplyPacer.PAUSE_NANOS / 1_000_000);

    assertThat(defersAfter(1)).isFalse();
  }

  @Test
  void streamIsAppliedWhenItsBatchIsOld() {
    for (long millis = 1; millis < ApplyPacer.BATCH_NANOS / 1_000_000; millis++) {
      ticker.advanceMillis(1);
      assertThat(defersAfter(1)).isTrue();
    }
    ticker.advanceMillis(1);

    assertThat(defersAfter(1)).isFalse();
  }

  @Test
  void heartbeatEndsTheBatch() {
    pacer.received(0, true);

    assertThat(pacer.defers()).isFalse();
  }

  @Test
  void nothingIsDeferredSoonAfterAClientHasWaited() {
    pacer.wanted();
    assertThat(defersAfter(1)).isFalse();

    ticker.advanceMillis(AppendPipeline.EAGER_NANOS / 1_000_000);

    assertThat(defersAfter(1)).isFalse();
    assertThat(defersAfter(1)).isTrue();
  }
}
