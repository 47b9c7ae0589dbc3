// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.stele.server.api.grpc.parse.RequestFields.Targets;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.request.RefusedException;
import org.junit.jupiter.api.Test;

/** Native requests can name the long keys of etcd clients, but cannot put them. */
final class LongKeysTest {
  private static final ByteString LONGEST =
      ByteString.copyFromUtf8("stele-etcd/=" + "k".repeat(4_095));

  @Test
  void theLongestKeyCanBeReadListedAndDeleted() {
    Key key = RequestFields.key(LONGEST, "key");
    assertThat(RequestFields.keyToDelete(LONGEST, "key")).isEqualTo(key);
    assertThat(Targets.prefixToRead(LONGEST, "prefix").contains(key)).isTrue();
    dev.stele.proto.v1.KeyRange alone =
        dev.stele.proto.v1.KeyRange.newBuilder()
            .setFrom(LONGEST)
            .setTo(LONGEST.concat(ByteString.copyFromUtf8("\0")))
            .build();
    assertThat(Targets.rangeToRead(alone, "range")).isEqualTo(KeyRange.single(key));
    PageToken token = PageToken.behind(0, 7, KeyRange.ALL, key);
    assertThat(PageToken.parseList(token.encoded(), KeyRange.ALL, Bytes.EMPTY)).contains(token);
  }

  @Test
  void putsLongerKeysAndOtherKindsKeepTheirLimits() {
    assertThatThrownBy(() -> RequestFields.keyToPut(LONGEST, "key"))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("at most 513");
    assertThatThrownBy(() -> RequestFields.key(LONGEST.concat(ByteString.copyFromUtf8("k")), "key"))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("at most 4107");
    assertThatThrownBy(
            () -> RequestFields.key(ByteString.copyFromUtf8("config/" + "k".repeat(600)), "key"))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("at most 513");
  }
}
