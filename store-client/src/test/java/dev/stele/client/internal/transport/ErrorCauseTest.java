// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import com.google.rpc.Status;
import dev.stele.client.error.ErrorCause;
import dev.stele.client.error.Reason;
import dev.stele.client.error.WrongEpochException;
import dev.stele.server.core.model.Cause;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The client decides by an error's details, however the node words the message. */
final class ErrorCauseTest {
  private static CallFailure read(Reason reason, String message, Map<String, String> metadata) {
    ErrorInfo.Builder info =
        ErrorInfo.newBuilder().setDomain("stele").setReason(reason.name()).putAllMetadata(metadata);
    Status.Builder status = Status.newBuilder().setCode(io.grpc.Status.Code.UNAVAILABLE.value());
    return CallFailure.Parser.read(
        status.setMessage(message).addDetails(Any.pack(info.build())).build(), true, "node:7400");
  }

  @Test
  void theServerAndTheManualHaveTheSameCauses() throws IOException {
    assertThat(Arrays.toString(ErrorCause.values())).isEqualTo(Arrays.toString(Cause.values()));
    String page = Files.readString(Path.of("../docs/reference/errors.md"));
    assertThat(ErrorCause.values()).allMatch(cause -> page.contains("\n| " + cause + " | "));
  }

  @ParameterizedTest
  @CsvSource({
    "FORBIDDEN, MISSING_PERMISSION",
    "FORBIDDEN, ANONYMOUS_CALLER",
    "FORBIDDEN, CALLER_DENIED",
    "UNAUTHENTICATED, TLS_REQUIRED",
    "LIMIT_REACHED, CONNECTION_LIMIT",
    "STORE_FULL, DISK_LOW",
    "COMPACTED, TIME_UNAVAILABLE",
    "OUTCOME_UNKNOWN, CALL_REPLACED",
    "INVALID_FIELD, FACT_BOUND"
  })
  void aCauseDoesNotDependOnTheMessage(Reason reason, ErrorCause cause) {
    CallFailure failure = read(reason, "reworded", Map.of(Cause.KEY, cause.name()));
    assertThat(failure.exception().errorCause()).contains(cause);
    assertThat(failure.isConnectionLimit()).isEqualTo(cause == ErrorCause.CONNECTION_LIMIT);
    assertThat(failure.isReplaced()).isEqualTo(cause == ErrorCause.CALL_REPLACED);
  }

  @Test
  void aCauseOfALaterReleaseKeepsItsReason() {
    CallFailure failure = read(Reason.LIMIT_REACHED, "3 connections", Map.of(Cause.KEY, "LATER"));
    assertThat(failure.exception().reason()).isEqualTo(Reason.LIMIT_REACHED);
    assertThat(failure.exception().errorCause()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          LIMIT_REACHED|eve has used up its share of the 64 connections|CONNECTION_LIMIT
          STORE_FULL|DISK_LOW: the writes in flight would use up storage.reserve|DISK_LOW
          OUTCOME_UNKNOWN|a retry with the same session and sequence number has replaced this call|CALL_REPLACED
          """)
  void aNodeOfThePreviousReleaseIsUnderstood(Reason reason, String message, ErrorCause cause) {
    assertThat(read(reason, message, Map.of()).exception().errorCause()).contains(cause);
  }

  @Test
  void theFirstEpochDiffersFromAnUnknownEpoch() {
    assertThat(wrongEpoch("reworded", Map.of("clusterEpoch", "0")).clusterEpoch()).hasValue(0);
    assertThat(wrongEpoch("this is epoch 7, the request is for 9", Map.of()).clusterEpoch())
        .hasValue(7);
    assertThat(wrongEpoch("this is cluster a", Map.of()).clusterEpoch()).isEmpty();
  }

  private static WrongEpochException wrongEpoch(String message, Map<String, String> metadata) {
    return (WrongEpochException) read(Reason.WRONG_EPOCH, message, metadata).exception();
  }
}
