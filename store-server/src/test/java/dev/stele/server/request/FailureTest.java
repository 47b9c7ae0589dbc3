// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Reason;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class FailureTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "a/b stands at revision 7, not at revision 5 | a/b is at revision 7, not at revision 5",
        "lease l is not held with token 4: nobody holds it"
            + " | lease l is not held with token 4: it has expired or was released",
        "token:ci may not write a/b | token:ci may not write a/b"
      })
  void aResponseRewordsARefusalButTheStoredMessageStays(String stored, String shown) {
    Refusal refusal = Refusal.of(Reason.COMPARE_FAILED, "", stored);

    assertThat(Failure.of(refusal).message()).isEqualTo(shown);
    assertThat(refusal.message()).isEqualTo(stored);
  }
}
