// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.internal.controller.EffectLog.Entry;
import dev.stele.client.internal.controller.EffectLog.State;
import org.junit.jupiter.api.Test;

final class EffectLogTest {
  private static Entry entry(int number) {
    return new Entry(State.OPEN, 1, "id" + number);
  }

  @Test
  void theOldestUnrecordedEffectIsForgottenBeyondTheLimit() {
    EffectLog log = new EffectLog("c");
    for (int i = 0; i < EffectLog.MAX_UNRECORDED; i++) {
      log.finished(entry(i));
    }
    assertThat(log.isFinished(entry(0))).isTrue();
    log.finished(entry(-1));
    assertThat(log.isFinished(entry(0))).isFalse();
    assertThat(log.isFinished(entry(1))).isTrue();
  }
}
