// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.core.model.EtcdLimits;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class EtcdRequestsTest {
  @ParameterizedTest
  @CsvSource({
    "request_put {key: \"a\" value: \"b\" ignore_value: true}, request_range {}, value is provided",
    "request_range {}, request_put {key: \"a\" value: \"b\" ignore_value: true}, key is not provided"
  })
  void theFirstInvalidOperationIsReported(String first, String second, String error)
      throws TextFormat.ParseException {
    TxnRequest request =
        TextFormat.parse("success {" + first + "} success {" + second + "}", TxnRequest.class);

    assertThatThrownBy(() -> EtcdRequests.parse(request, EtcdLimits.DEFAULT))
        .hasMessageContaining(error);
  }
}
