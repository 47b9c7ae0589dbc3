// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class ClientStatsTest {
  private static final long TEN_SECONDS = 10_000_000_000L;

  private final ClientStats stats = new ClientStats(0);

  @Test
  void theRateCoversOnlyRecentCalls() {
    stats.called(100);
    stats.mark(TEN_SECONDS);
    assertThat(stats.read("", TEN_SECONDS).getCallsPerMinute()).isEqualTo(600);
    stats.mark(2 * TEN_SECONDS);
    assertThat(stats.read("", 2 * TEN_SECONDS).getCallsPerMinute()).isZero();
    assertThat(stats.read("", 2 * TEN_SECONDS).getCalls()).isEqualTo(100);
  }

  @Test
  void namesAreBounded() {
    stats.userAgent("a".repeat(ClientStats.NAME_MAX_CHARS + 1));
    stats.caller("c".repeat(ClientStats.NAME_MAX_CHARS + 1));
    assertThat(stats.read("", 0).getUserAgent()).hasSize(ClientStats.NAME_MAX_CHARS);
    assertThat(stats.read("", 0).getCaller()).hasSize(ClientStats.NAME_MAX_CHARS);
  }
}
