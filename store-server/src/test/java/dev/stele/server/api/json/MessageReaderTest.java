// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.Endpoint;
import dev.stele.proto.v1.PutRequest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

final class MessageReaderTest {
  @Test
  void anEndpointHasWeightOneUnlessItStatesAnother() throws IOException {
    assertThat(weight("{\"address\":\"a:1\"}")).isOne();
    assertThat(weight("{\"weight\":0}")).isZero();
    assertThat(weight("{\"weight\":7}")).isEqualTo(7);
  }

  private static int weight(String body) throws IOException {
    byte[] json =
        ("{\"key\":\"endpoint/web/a\",\"body\":" + body + "}").getBytes(StandardCharsets.UTF_8);
    PutRequest put = (PutRequest) MessageReader.read(PutRequest.getDefaultInstance(), json);
    return Endpoint.parseFrom(put.getBody()).getWeight();
  }
}
