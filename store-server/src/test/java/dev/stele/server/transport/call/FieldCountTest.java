// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.server.transport.call.MessageBytes.FieldCount;
import dev.stele.server.transport.call.MessageBytes.Parsing;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/** A request of a few bytes for each field would be a hundred times as large in memory. */
final class FieldCountTest {
  private final Parsing<TxnRequest> parsing = new Parsing<>(TxnRequest.getDefaultInstance(), true);

  private static byte[] operations(int count) {
    return TxnRequest.newBuilder()
        .addAllThen(Collections.nCopies(count, Operation.getDefaultInstance()))
        // Long enough to be counted.
        .addGuards(dev.stele.proto.v1.LeaseRef.newBuilder().setName("x".repeat(100)))
        .build()
        .toByteArray();
  }

  @Test
  void atTheBoundItIsParsedAndBeyondItIsRefused() {
    assertThat(parsing.parse(operations(FieldCount.MAX - 2)).getThenCount())
        .isEqualTo(FieldCount.MAX - 2);
    assertThatThrownBy(() -> parsing.parse(operations(FieldCount.MAX - 1)))
        .hasMessageContaining("fields");
  }

  @Test
  void whatIsNoMessageIsLeftToWhoeverParsesIt() {
    byte[] broken = operations(FieldCount.MAX + 1);
    broken[0] = 0;
    assertThatThrownBy(() -> parsing.parse(broken)).hasMessageContaining("not a");
  }
}
