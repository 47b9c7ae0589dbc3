// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Nodes of 1.2.0 must understand this release, and this release must understand them. */
final class RecordedCallsTest {
  @Test
  void everyRecordedFieldIsKnown() throws IOException {
    assertThat(RecordedCall.all()).isNotEmpty().allSatisfy(call -> {
      assertKnown(BelongingRequest.parseFrom(call.request()), call.request());
      assertKnown(BelongingResponse.parseFrom(call.response()), call.response());
    });
  }

  private static void assertKnown(Message message, ByteString bytes) {
    assertThat(message.getUnknownFields().asMap()).isEmpty();
    assertThat(message.toByteString()).isEqualTo(bytes);
  }
}
