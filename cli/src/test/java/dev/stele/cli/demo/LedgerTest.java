// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.demo.Ledger.Answer;
import dev.stele.cli.demo.Ledger.Entry;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The judge of the demonstration finds what is wrong. */
final class LedgerTest {
  private final Ledger ledger = new Ledger();

  private Answer write(long token, String service, long revision) {
    return ledger.write(new Entry(service + revision, token, service, revision, 1));
  }

  @Test
  void deposedLeaderIsFencedAfterItsSuccessorsFirstAccess() {
    assertThat(write(5, "web", 6)).isEqualTo(Answer.YES);
    assertThat(ledger.look(9, "web7")).isEqualTo(Answer.NO);
    assertThat(write(5, "web", 7)).isEqualTo(Answer.REFUSED);
    assertThat(ledger.look(5, "web6")).isEqualTo(Answer.REFUSED);
    assertThat(ledger.look(9, "web6")).isEqualTo(Answer.YES);
    assertThat(ledger.refused()).isEqualTo(2);
    assertThat(ledger.problems(Map.of("web", 6L))).isEmpty();
  }

  @Test
  void detectsDuplicateAndMissingActions() {
    write(5, "web", 6);
    write(9, "web", 6);
    assertThat(ledger.problems(Map.of("web", 8L, "api", 3L)))
        .containsExactlyInAnyOrder(
            "web was recorded twice for revision 6",
            "web is at revision 6, not 8",
            "api is at revision 0, not 3");
  }
}
