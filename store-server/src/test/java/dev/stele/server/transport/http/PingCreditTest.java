// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** gRPC clients ping to measure the bandwidth while a large response arrives. */
final class PingCreditTest {
  private final KeepAlives keepAlives = new KeepAlives(0);

  private int allowedPings() {
    int pings = 0;
    while (keepAlives.allowsPing(0)) {
      pings++;
    }
    return pings;
  }

  @Test
  void eachFrameOfDataExcusesOnePingEvenAfterItWasWritten() {
    keepAlives.sending(192 * KeepAlives.BYTES_PER_PING);
    keepAlives.responded();
    assertThat(allowedPings()).isEqualTo(192 + KeepAlives.STRIKES_MAX);
  }

  @Test
  void theCreditIsLimited() {
    keepAlives.sending(Integer.MAX_VALUE);
    keepAlives.sending(Integer.MAX_VALUE);
    assertThat(allowedPings()).isEqualTo(KeepAlives.CREDIT_MAX + KeepAlives.STRIKES_MAX);
  }
}
