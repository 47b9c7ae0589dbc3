// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.CodedInputStream;
import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.TxnRequest;
import java.util.Arrays;
import java.util.Collections;
import org.junit.jupiter.api.Test;

final class FieldCountTest {
  private static int count(byte[] request) {
    return FieldCount.of(CodedInputStream.newInstance(request), TxnRequest.getDescriptor());
  }

  private static byte[] operations(int count) {
    Operation.Builder get = Operation.newBuilder();
    get.getGetBuilder();
    return TxnRequest.newBuilder()
        .addAllThen(Collections.nCopies(count, get.build()))
        .build()
        .toByteArray();
  }

  @Test
  void countsNestedFieldsAndStopsBeyondTheLimit() {
    assertThat(count(operations(10))).isEqualTo(20);
    assertThat(count(operations(FieldCount.MAX))).isEqualTo(FieldCount.MAX + 1);
  }

  @Test
  void countsWhatPrecedesAnError() {
    byte[] broken = operations(10);
    broken[20] = 0;
    assertThat(count(broken)).isEqualTo(10);
  }

  @Test
  void countsTheContentOfUnknownGroups() {
    byte[] groups = new byte[100];
    Arrays.fill(groups, 0, 50, (byte) (15 << 3 | 3));
    Arrays.fill(groups, 50, 100, (byte) (15 << 3 | 4));
    assertThat(count(groups)).isGreaterThanOrEqualTo(50);
  }
}
