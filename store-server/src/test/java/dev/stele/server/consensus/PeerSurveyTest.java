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
  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"OK", "UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"})
  void aStatusFromAServerIsARefusal(Status.Code code) {
    assertThat(PeerSurvey.failed(code.toStatus().withDescription("no")))
        .isEqualTo(new SurveyAnswer.Refuses("no"));
  }

  @Test
  void aFailedTlsHandshakeIsARefusal() {
    Status status =
        Status.UNAVAILABLE.withCause(new IOException(new SSLHandshakeException("unknown CA")));

    assertThat(PeerSurvey.failed(status))
        .isEqualTo(new SurveyAnswer.Refuses("TLS failed: unknown CA"));
  }

  @Test
  void onlyAnUnreachablePeerIsSilent() {
    assertThat(PeerSurvey.failed(Status.UNAVAILABLE.withCause(new ConnectException())))
        .isInstanceOf(SurveyAnswer.Silent.class);
    assertThat(PeerSurvey.failed(Status.UNAVAILABLE.withCause(new ConnectException("refused"))))
        .isEqualTo(new SurveyAnswer.Silent("refused"));
    assertThat(PeerSurvey.failed(Status.DEADLINE_EXCEEDED)).isInstanceOf(SurveyAnswer.Silent.class);
  }
}
