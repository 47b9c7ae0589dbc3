// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.SurveyAnswer;
import io.grpc.Status;
import java.io.IOException;
import java.net.ConnectException;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class PeerSurveyTest {
  private static SurveyAnswer failed(Status status) {
    return PeerSurvey.failed(status, "h:7400");
  }

  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"OK", "UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"})
  void aStatusFromAServerIsARefusal(Status.Code code) {
    assertThat(failed(code.toStatus().withDescription("no")))
        .isEqualTo(new SurveyAnswer.Refuses("no (h:7400)"));
  }

  @Test
  void aFailedTlsHandshakeIsARefusal() {
    Status status =
        Status.UNAVAILABLE.withCause(new IOException(new SSLHandshakeException("unknown CA")));

    assertThat(failed(status))
        .isEqualTo(new SurveyAnswer.Refuses("TLS failed: unknown CA (h:7400)"));
  }

  @Test
  void onlyAnUnreachablePeerIsSilent() {
    assertThat(failed(Status.UNAVAILABLE.withCause(new ConnectException())))
        .isInstanceOf(SurveyAnswer.Silent.class);
    assertThat(failed(Status.UNAVAILABLE.withCause(new ConnectException("refused"))))
        .isEqualTo(new SurveyAnswer.Silent("refused (h:7400)"));
    assertThat(failed(Status.DEADLINE_EXCEEDED)).isInstanceOf(SurveyAnswer.Silent.class);
  }
}
