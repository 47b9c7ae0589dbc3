// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.server.core.command.Txn.Operation.PutFact;
import dev.stele.server.request.RefusedException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class UnbindFieldTest {
  private static final ByteString KEY = ByteString.copyFromUtf8("desired/a");
  private static final PutRequest PUT = PutRequest.newBuilder().setKey(KEY).setUnbind(true).build();

  /** A node of 1.2.0 stops at a log entry with a field that it does not know. */
  @ParameterizedTest
  @CsvSource({"8, false", "9, true"})
  void unbindEntersTheLogOnlyFromLevelNine(int level, boolean unbinds) {
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    txn.addThenBuilder().getPutBuilder().setKey(KEY).setUnbind(true);

    assertThat(WriteParser.put(PUT, level).unbinds()).isEqualTo(unbinds);
    assertThat(((PutFact) TxnParser.txn(txn.build(), true, level).then().getFirst()).unbinds())
        .isEqualTo(unbinds);
  }

  @Test
  void unbindTogetherWithALeaseIsRejected() {
    PutRequest both =
        PUT.toBuilder().setLease(LeaseRef.newBuilder().setName("l").setToken(1)).build();

    assertThatThrownBy(() -> WriteParser.put(both, 9))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("is set together with lease");
  }
}
